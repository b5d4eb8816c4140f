# Rejects configurations that the server would accept, but as a cluster of its own or without the intended security.

# fail_without_quorum REASON: suggests KRaft settings that keep the node's id and listeners.
fail_without_quorum() {
  local listener listeners map port=9093 id=${setting[node.id]:-${setting[broker.id]:-1}}
  local controller=${setting[controller.listener.names]:-CONTROLLER}
  setting[controller.listener.names]=$controller
  apply_defaults
  listeners=${setting[listeners]} controller=${controller%%,*}
  if [[ ,${listeners// /} =~ ,$controller://[^,]*:([0-9]+) ]]; then
    port=${BASH_REMATCH[1]}
  else
    while [[ $listeners, == *:$port,* ]]; do ((port += 100)); done
    listeners+=,$controller://:$port
  fi
  map=${setting[listener.security.protocol.map]}
  if [[ -z $map ]]; then
    for listener in $(listener_names); do
      is_controller_listener "$listener" || map+=${map:+,}${listener^^}:${listener^^}
    done
  fi
  [[ ,${map// /} == *,$controller:* ]] || map+=${map:+,}$controller:PLAINTEXT
  [[ $map != *:@(SASL|SSL)* ]] || warn "secure the listener $controller like the others, or keep its port private."
  fail "$1 Use these settings. With several nodes, list the same voters on each, as in 1@kafka-1:$port,2@kafka-2:$port,3@kafka-3:$port." \
    "${variable_of[process.roles]:-${prefix}PROCESS_ROLES}: ${setting[process.roles]}" \
    "${prefix}NODE_ID: $id" \
    "${prefix}CONTROLLER_QUORUM_VOTERS: ${setting[controller.quorum.voters]:-$id@SERVICE_NAME:$port}" \
    "${prefix}CONTROLLER_LISTENER_NAMES: $controller" \
    "${variable_of[listeners]:-${prefix}LISTENERS}: $listeners" \
    "${variable_of[listener.security.protocol.map]:-${prefix}LISTENER_SECURITY_PROTOCOL_MAP}: $map"
}

# Testcontainers starts a ZooKeeper in the background of the same container, for this node only. Here, that command just
# leaves a marker. The address alone proves nothing: with host networking, several brokers share localhost.
has_private_zookeeper() {
  [[ ${setting[zookeeper.connect]} == @(localhost|127.0.0.1):+([0-9]) ]] || return
  for _ in {1..100}; do
    [[ ! -e /tmp/.zookeeper-started ]] || return 0
    sleep 0.1
  done
  false
}

id_suggests_cluster() {
  if [[ -z ${variable_of[$1]} ]]; then
    # A mounted file with an id and roles is Moldau's usual configuration of a single node.
    ! has process.roles && [[ ${setting[$1]} != [01] ]]
  elif [[ -e /tmp/.zookeeper-started ]]; then
    [[ ${setting[$1]} != [01] ]]
  else
    # Only one id passes, so that two nodes never both start alone.
    [[ ${setting[$1]} != 1 || -n $CLUSTER_ID$KAFKA_CLUSTER_ID$KAFKA_KRAFT_CLUSTER_ID ]]
  fi
}

check_quorum() {
  local key
  ! is_true "${setting[zookeeper.metadata.migration.enable]}" ||
    fail "Moldau cannot migrate from ZooKeeper. Finish the migration with Apache Kafka 3.9, then remove \
$(name_of zookeeper.metadata.migration.enable)."
  if has process.roles; then
    is_true "${KAFKA_ENABLE_KRAFT:-yes}" ||
      fail "KAFKA_ENABLE_KRAFT=$KAFKA_ENABLE_KRAFT contradicts $(name_of process.roles). Remove KAFKA_ENABLE_KRAFT."
    ! has_quorum || return 0
  fi
  if has zookeeper.connect; then
    has_private_zookeeper ||
      fail_without_quorum "Moldau uses KRaft instead of ZooKeeper: remove $(name_of zookeeper.connect) and the ZooKeeper service."
    unset 'setting[zookeeper.connect]'
  fi
  for key in "${!setting[@]}"; do
    case $key in
      *quorum.voter* | *quorum.bootstrap* | controller.listener.names) ;;
      @(default|offsets.topic|transaction.state.log).replication.factor) [[ ${setting[$key]} == [2-9] ]] || continue ;;
      node.id | broker.id) id_suggests_cluster $key || continue ;;
      *) continue ;;
    esac
    fail_without_quorum "$(name_of "$key") suggests a cluster, but the node's roles or its controllers are not set."
  done
  for key in listeners advertised.listeners; do
    [[ ,${setting[$key]// /} != *,CONTROLLER://* ]] ||
      fail_without_quorum "$(name_of $key) has a CONTROLLER listener, but the node's roles or its controllers are not set."
  done
}

check_controller_listener() {
  local port=9093 name=${setting[controller.listener.names]%%[, ]*} listeners=${setting[listeners]// /}
  [[ ${setting[process.roles]} == *controller* && -n $name && $name$listeners != *'${'* ]] || return 0
  [[ ! ,${setting[controller.quorum.voters]// /} =~ ,"${setting[node.id]}"@[^,]*:([0-9]+) ]] || port=${BASH_REMATCH[1]}
  [[ ${listeners^^} != *"${name^^}"?(\\):* ]] || return 0
  [[ ${setting[process.roles]} == *broker* ]] || listeners=
  fail "this controller has no listener $name. Set:" "${variable_of[listeners]:-${prefix}LISTENERS}: ${listeners:+$listeners,}$name://:$port"
}

# The default listener accepts everybody, so it is only for a node without any security settings.
check_default_listener() {
  local key reason=${jaas_file:+A JAAS file}
  ! has listeners && ! has advertised.listeners || return 0
  for key in KAFKA_{SSL_{KEY,TRUST}STORE_FILENAME,TLS_{TYPE,CLIENT_AUTH},CERTIFICATE_PASSWORD}; do
    [[ -z ${!key} ]] || reason=$key
  done
  ! has_bitnami_users || reason="A password"
  for key in "${!setting[@]}"; do
    [[ .$key != *.@(sasl|ssl).* && ($key != *security* || ${setting[$key]} != *@(SASL|SSL)*) ]] || reason=$(name_of "$key")
  done
  [[ -z $reason ]] ||
    fail "$reason is set, but the default listener has no security. Define one with SSL, SASL_SSL or SASL_PLAINTEXT:" \
      "${prefix}ADVERTISED_LISTENERS: SASL_SSL://localhost:9092" "${prefix}INTER_BROKER_LISTENER_NAME: SASL_SSL"
}

check_plaintext_allowed() {
  is_true "${ALLOW_PLAINTEXT_LISTENER:-yes}" || may_use_tls || [[ -n $(listeners_using SASL) ]] ||
    fail "ALLOW_PLAINTEXT_LISTENER is $ALLOW_PLAINTEXT_LISTENER, but no listener uses TLS or SASL. Define one, or remove the variable."
}

# need_listener NAME SETTING: nodes often share their variables, so a listener that is only in the protocol map counts.
need_listener() {
  local name=${1,,} known
  known=,$(listener_names | tr '\n' ,)${setting[listener.security.protocol.map],,}
  [[ $known == *'${'* || ${known//[-_.]/_} == *[,\ ]"${name//[-_.]/_}"[,:\ ]* ]] ||
    fail "$2 requires client certificates on an unknown listener. Use one of: $(listeners_using SSL | tr a-z A-Z | xargs)"
}

# Finds requirements for client certificates that would have no effect.
check_client_auth() {
  local name listener
  [[ ${setting[process.roles]} == *broker* && -n $(listeners_using SSL) ]] || return 0
  for name in "${!setting[@]}"; do
    [[ ${setting[$name],,} == required && $name =~ ^listener\.name\.(.+)\.ssl\.client\.auth$ ]] || continue
    need_listener "${BASH_REMATCH[1]}" "$(name_of "$name")"
  done
  for name in ${!KAFKA_TLS_*}; do
    [[ ${!name,,} == required && $name =~ ^KAFKA_TLS_(.+)_CLIENT_AUTH$ ]] || continue
    need_listener "${BASH_REMATCH[1]}" "$name"
  done
  [[ -n ${variable_of[ssl.client.auth]} && ${setting[ssl.client.auth],,} == required ]] || return 0
  for listener in $(listeners_using SASL_SSL); do
    has "listener.name.$listener.ssl.client.auth" || warn "$(name_of ssl.client.auth) does not apply to SASL_SSL listeners. \
To require client certificates, set ${prefix}LISTENER_NAME_${listener^^}_SSL_CLIENT_AUTH=required."
  done
}

# The server only warns about an unknown key. That is not enough for one that was meant to keep clients out.
check_security_keys() {
  local key name base line overrides=()
  local -A full_key=()
  for key in "${!setting[@]}"; do
    name=${key//[._-]/+(_)}
    [[ ${setting[*]} != *:KAFKA_?(CFG_)${name^^}\}* ]] || continue  # only there for a placeholder
    base=${key##listener.name.+([^.]).?(@(plain|scram-sha-???|oauthbearer|gssapi).)}
    case $base in
      security.protocol | sasl.mechanism) ;;  # client settings, which many files also give to brokers
      ssl.client.authentication)
        fail "$(name_of "$key") is not a Kafka config. Replace it with:" "${prefix}SSL_CLIENT_AUTH: ${setting[$key],,}" ;;
      ldap.* | confluent.@(authorizer|metadata.server).*)
        fail "$(name_of "$key"): LDAP and Confluent's role-based access control are not supported. Remove it, and use ACLs:" \
          "${prefix}AUTHORIZER_CLASS_NAME: org.apache.kafka.metadata.authorizer.StandardAuthorizer" ;;
      @(ssl|tls|sasl|security|authori[sz]er|listener.security).*) full_key[$base]=$key overrides+=(--override "$base=") ;;
    esac
  done
  if [[ ${setting[process.roles]} == *broker* && -z $(listeners_using SASL) ]] && { [[ -n $jaas_file ]] || has_bitnami_users; }; then
    warn "users are defined, but no listener uses SASL, so clients need no password."
  fi
  ((${#overrides[@]})) || return 0
  # Without roles, the server lists the errors in its configuration and exits.
  while read -r line; do
    [[ ! $line =~ unknown\ key\ ([^;]+)(.*) ]] ||
      fail "$(name_of "${full_key[${BASH_REMATCH[1]}]}") is an unknown security setting. Correct or remove it${BASH_REMATCH[2]:-.}"
  done < <(moldau server /dev/null --strict "${overrides[@]}" 2>&1)
}
