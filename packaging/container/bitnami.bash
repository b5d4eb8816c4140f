# What only Bitnami's image has: variables for users and certificates, client properties files, and init scripts.

bitnami_config=/opt/bitnami/kafka/config
bitnami_mounted=${KAFKA_MOUNTED_CONF_DIR:-/bitnami/kafka/config}

# A stray KAFKA_CFG_ variable in a file for another image must not bring in Bitnami's defaults.
is_bitnami() { [[ -n $KAFKA_CFG_PROCESS_ROLES$KAFKA_CFG_LISTENERS$KAFKA_CFG_CONTROLLER_LISTENER_NAMES ]]; }
has_bitnami_users() { [[ -n ${client_users[*]}$KAFKA_INTER_BROKER_PASSWORD$KAFKA_CONTROLLER_PASSWORD ]]; }

# Prints the path of a file in either configuration directory, or nothing.
bitnami_file() {
  local file
  for file in {"$bitnami_mounted",$bitnami_config}/"$1"; do
    [[ ! -e $file ]] || { echo "$file"; return; }
  done
}

read_bitnami_variables() {
  local name file
  [[ -z ${!KAFKA_CFG_*} ]] || prefix=KAFKA_CFG_
  for name in KAFKA_{CLIENT_{USERS,PASSWORDS},{INTER_BROKER,CONTROLLER}_{USER,PASSWORD},CERTIFICATE_PASSWORD} \
    KAFKA_{{KRAFT_,}CLUSTER_ID,INITIAL_CONTROLLERS}; do
    file=${name}_FILE
    [[ -n ${!file} ]] || continue
    need_file "$file" "${!file}"
    [[ -z ${!name} || ${!name} == "$(<"${!file}")" ]] || fail "$name and $file have different values. Remove one of them."
    printf -v "$name" %s "$(<"${!file}")"
  done
  IFS=',; ' read -r -a client_passwords <<<"${KAFKA_CLIENT_PASSWORDS:-$KAFKA_BROKER_PASSWORD}"
  IFS=',; ' read -r -a client_users <<<"${KAFKA_CLIENT_USERS:-${KAFKA_BROKER_USER:-${client_passwords:+user}}}"
  ((${#client_users[@]} == ${#client_passwords[@]})) ||
    fail "KAFKA_CLIENT_USERS has ${#client_users[@]} entries, but KAFKA_CLIENT_PASSWORDS has ${#client_passwords[@]}. \
Give each user one password, separated by commas."
  : "${KAFKA_INTER_BROKER_USER:=user}" "${KAFKA_CONTROLLER_USER:=controller_user}"
  [[ -n $jaas_file ]] || jaas_file=$(bitnami_file kafka_jaas.conf)
}

run_bitnami_commands() {
  local name key value
  for name in {KAFKA_NODE_ID,KAFKA_BROKER_ID,BROKER_ID,KAFKA_CONTROLLER_QUORUM_VOTERS}_COMMAND; do
    [[ -n ${!name} ]] || continue
    [[ $name == *_ID_* ]] && key=node.id || key=controller.quorum.voters
    value=$(bash -c "${!name}") && [[ -n $value ]] || fail "$name failed or printed nothing. It must print $key."
    assign $key "$value" "$name"
  done
}

default_to_pem_file() {
  need_file KAFKA_TLS_TYPE=PEM "$2"
  default "$1" "$(escaped "$(<"$2")")"
}

apply_bitnami_tls() {
  local listener name keystore truststore type=${KAFKA_TLS_TYPE:-JKS}
  may_use_tls || return 0
  [[ ${type^^} == @(JKS|PEM) ]] || fail "KAFKA_TLS_TYPE must be JKS or PEM."
  for listener in $(listener_names); do
    name=KAFKA_TLS_${listener//[^a-z0-9]/_}_CLIENT_AUTH
    name=${name^^}
    [[ -z ${!name} ]] || assign "listener.name.$listener.ssl.client.auth" "${!name}" "$name"
  done
  [[ -z $KAFKA_TLS_CLIENT_AUTH ]] || assign ssl.client.auth "$KAFKA_TLS_CLIENT_AUTH" KAFKA_TLS_CLIENT_AUTH
  keystore=$(bitnami_file "certs/kafka.keystore.${type,,}")
  [[ -n $keystore ]] || is_bitnami || return 0
  default ssl.client.auth required
  if [[ -z $keystore ]]; then
    [[ -z $(listeners_using SSL) || "${!setting[*]}" == *ssl.keystore.@(location|key)* ]] ||
      fail "TLS needs a certificate. Mount kafka.keystore.${type,,} and kafka.truststore.${type,,} in $bitnami_config/certs."
    return
  fi
  truststore=${KAFKA_TLS_TRUSTSTORE_FILE:-${keystore%/*}/kafka.truststore.${type,,}}
  default ssl.keystore.type "${type^^}"
  default ssl.truststore.type "${type^^}"
  has ssl.truststore.certificates || default ssl.truststore.location "$truststore"
  if [[ ${type^^} == JKS ]]; then
    default ssl.keystore.location "$keystore"
  elif ! has ssl.keystore.location; then
    default_to_pem_file ssl.keystore.certificate.chain "$keystore"
    default_to_pem_file ssl.keystore.key "${keystore%.pem}.key"
  fi
  for name in key keystore truststore; do
    [[ -z $KAFKA_CERTIFICATE_PASSWORD || ${type^^} == PEM && $name != key ]] ||
      default ssl.$name.password "$(escaped "$KAFKA_CERTIFICATE_PASSWORD")"
  done
}

# Prints CONTROLLER or INTER_BROKER if nodes authenticate on LISTENER with MECHANISM.
node_role_on() {
  local inter_broker=${setting[inter.broker.listener.name]:-${setting[security.inter.broker.protocol]}}
  if is_controller_listener "$1"; then
    [[ ${setting[sasl.mechanism.controller.protocol],,} != "$2" ]] || echo CONTROLLER
  elif [[ ${inter_broker,,} == "$1" && ${setting[sasl.mechanism.inter.broker.protocol],,} == "$2" ]]; then
    echo INTER_BROKER
  fi
}

plain_user() { printf ' %s=%s' "$(jaas_quoted "user_$1")" "$(jaas_quoted "$2")"; }

# Bitnami's image defaults to a published password, which would leave the node open.
default_bitnami_login() {
  local listener=$1 mechanism=$2 role user password i options key=listener.name.$1.$2.sasl.jaas.config
  [[ $mechanism == @(plain|scram-*) ]] && ! has "$key" || return 0
  role=$(node_role_on "$listener" "$mechanism")
  if [[ -n $role ]]; then
    user=KAFKA_${role}_USER password=KAFKA_${role}_PASSWORD
    [[ -n ${!password} ]] ||
      fail "nodes authenticate on listener ${listener^^}, and there is no default password. Set on every node:" \
        "$user: ${role,,}" "$password: PASSWORD"
    options=" username=$(jaas_quoted "${!user}") password=$(jaas_quoted "${!password}")"
    [[ $mechanism != plain ]] || options+=$(plain_user "${!user}" "${!password}")
  elif ! has_bitnami_users && [[ "${!setting[*]}" != *sasl.jaas.config* ]]; then
    fail "listener ${listener^^} uses SASL, and there is no default password. Set:" \
      "KAFKA_CLIENT_USERS: alice" "KAFKA_CLIENT_PASSWORDS: PASSWORD"
  fi
  if ! is_controller_listener "$listener"; then
    for i in "${!client_users[@]}"; do
      [[ -z $role || ${client_users[i]} != "${!user}" || ${client_passwords[i]} == "${!password}" ]] ||
        fail "KAFKA_CLIENT_PASSWORDS and $password give ${!user} different passwords. Set $user to another name."
      [[ $mechanism != plain ]] || options+=$(plain_user "${client_users[i]}" "${client_passwords[i]}")
    done
  fi
  setting[$key]=$(escaped "${login_module[$mechanism]} required$options;")
}

apply_bitnami_sasl() {
  local listener mechanism
  is_bitnami || has_bitnami_users || return 0
  for listener in $(listeners_using SASL); do
    default sasl.enabled.mechanisms PLAIN,SCRAM-SHA-256,SCRAM-SHA-512
    if is_controller_listener "$listener" && has sasl.mechanism.controller.protocol; then
      default "listener.name.$listener.sasl.enabled.mechanisms" "${setting[sasl.mechanism.controller.protocol]}"
    fi
    [[ -z $jaas_file ]] || continue
    for mechanism in $(mechanisms_of "$listener"); do default_bitnami_login "$listener" "$mechanism"; done
  done
}

# Prints the arguments for `storage format --add-scram`, one per line. A controller stores the users for all brokers,
# without knowing their listeners, so every user gets both mechanisms.
bitnami_scram_users() {
  local i role key user password
  local -A passwords=()
  [[ ${setting[process.roles]} == controller || ${setting[*]} == *SCRAM-SHA-* ]] || return 0
  for i in "${!client_users[@]}"; do passwords[${client_users[i]}]=${client_passwords[i]}; done
  for role in INTER_BROKER CONTROLLER; do
    key=sasl.mechanism.${role/_/.}.protocol user=KAFKA_${role}_USER password=KAFKA_${role}_PASSWORD
    [[ ${setting[${key,,}]} != SCRAM-* || -z ${!password} ]] || passwords[${!user}]=${!password}
  done
  for user in "${!passwords[@]}"; do
    printf '%s\n' SCRAM-SHA-{256,512}"=[name=$user,password=\"${passwords[$user]}\"]"
  done
}

print_bitnami_client_properties() {
  local key mechanism listener=${KAFKA_CLIENT_LISTENER_NAME:-${KAFKA_CLIENT_LISTENER:-CLIENT}}
  listener=${listener,,}
  for key in "${!setting[@]}"; do
    [[ $key != ssl.@(key|keystore|truststore).* ]] || printf '%s=%s\n' "$key" "${setting[$key]}"
  done
  listener_names | grep -qxF "$listener" || return 0
  echo "security.protocol=$(protocol_of "$listener")"
  # shellcheck disable=SC2046 # one line per word
  mechanism=${KAFKA_CLIENT_SASL_MECHANISM:-$(printf '%s\n' $(mechanisms_of "$listener") | sort | tail -1)}
  [[ -z ${client_users[0]} ]] || printf '%s\n' "sasl.mechanism=${mechanism^^}" "sasl.jaas.config=$(escaped \
    "${login_module[${mechanism,,}]} required username=$(jaas_quoted "${client_users[0]}") password=$(jaas_quoted "${client_passwords[0]}");")"
}

# Health checks pass these files to --command-config.
write_bitnami_client_files() {
  local name
  [[ -w $bitnami_config ]] || return 0
  for name in {producer,consumer}.properties; do
    is_replaceable $bitnami_config/$name || continue
    {
      echo "$generated_header"
      if [[ -f $bitnami_mounted/$name ]]; then cat "$bitnami_mounted/$name"; else print_bitnami_client_properties; fi
    } >$bitnami_config/$name
  done
}

print_server_files() { cat {/opt/kafka/config,"$bitnami_mounted",$bitnami_config}/{,kraft/}server.properties 2>/dev/null || true; }

# Runs once per volume, before the server starts. A setting from such a script would be lost with the container.
run_bitnami_init_scripts() {
  local script before marker=/bitnami/kafka/.user_scripts_initialized scripts=(/docker-entrypoint-initdb.d/*.sh)
  [[ -e ${scripts[0]} && ! -e $marker ]] || return 0
  before=$(print_server_files)
  for script in "${scripts[@]}"; do
    trap 'exit 143' TERM  # process 1 ignores signals by default, and a trap runs only during `wait`
    if [[ -x $script ]]; then "$script"; else bash "$script"; fi &
    wait $! || fail "$script failed."
    [[ $(print_server_files) == "$before" ]] ||
      fail "$script edits server.properties, which is generated at every start. Move its settings to $prefix variables."
  done
  touch $marker
}
