# Translates the variables of Apache Kafka's, Confluent's and Bitnami's images into settings.

is_setting() {
  case $1 in
    # Java and the images' own scripts
    KAFKA_@(VERSION|HOME|CONF_FILE|DEBUG|OPTS|*_OPTS|*LOG4J_*|JMX_*|SSL_*_FILENAME|SSL_*_CREDENTIALS)) false ;;
    # launch
    KAFKA_@(?(KRAFT_)CLUSTER_ID|INITIAL_CONTROLLERS|SKIP_KRAFT_STORAGE_INIT)?(_FILE)) false ;;
    # bitnami.bash
    KAFKA_@(CLIENT|BROKER|INTER_BROKER|CONTROLLER|CERTIFICATE)_@(USER|PASSWORD)?(S)?(_FILE)) false ;;
    KAFKA_TLS_@(TYPE|TRUSTSTORE_FILE|*CLIENT_AUTH) | KAFKA_CLIENT_@(LISTENER?(_NAME)|SASL_MECHANISM)) false ;;
    KAFKA_@(ENABLE_KRAFT|MOUNTED_CONF_DIR|@(NODE_ID|BROKER_ID|CONTROLLER_QUORUM_VOTERS)_COMMAND)) false ;;
    # Kubernetes defines these for every service whose name starts with "kafka".
    KAFKA*_@(SERVICE_HOST|SERVICE_PORT*|PORT_+([0-9])_TCP*)) false ;;
    *) [[ $1 == KAFKA_?* && $2 != tcp://* ]] ;;
  esac
}

# KAFKA_LOG_DIRS and KAFKA_CFG_LOG_DIRS are log.dirs; `__` is an underscore and `___` a dash.
read_variables() {
  local variable key value
  # Unlike the shell, env also lists names that contain a dash.
  while IFS='=' read -r -d '' variable value; do
    value=${value%$'\r'}  # from an env file with Windows line endings
    is_setting "$variable" "$value" || continue
    key=${variable##KAFKA_?(CFG_)}
    key=${key//___/-}
    key=${key//__/=}
    key=${key//_/.}
    key=${key//=/_}
    key=${key,,}
    key=${key/.scram.sha./.scram-sha-}
    case $key in
      broker.id) key=node.id ;;
      logs.dirs) key=log.dirs ;;  # this and the next two are Bitnami's aliases
      segment.bytes) key=log.segment.bytes ;;
      max.message.bytes) key=message.max.bytes ;;
    esac
    [[ -n $value || $key != @(node.id|process.roles|?(advertised.)listeners|log.dirs) ]] || continue
    # A YAML block has line breaks, with or without a backslash before them.
    value=${value%$'\n'}
    while [[ $value =~ \\$'\n'[[:blank:]]* ]]; do value=${value/"${BASH_REMATCH[0]}"/}; done
    value=${value//$'\n'/\\n}
    ! is_continued "$value" || value+=\\
    assign "$key" "$value" "$variable"
  done < <(env -0)
}

# KAFKA_LISTENER_NAME_SASL_SSL_... means the listener SASL_SSL, unless it is also a valid key for a listener SASL.
restore_listener_names() {
  local key listener listeners rest suffix='?(@(plain|scram-sha-???|oauthbearer|gssapi).)@(ssl|sasl|connections|max|principal).*'
  listeners=$(listener_names; tr ,A-Z '\na-z' <<<"${setting[listener.security.protocol.map]// /}" | cut -d: -f1)
  for key in "${!variable_of[@]}"; do
    [[ $key == listener.name.* && $key != listener.name.@(${listeners//$'\n'/|}).$suffix ]] || continue
    for listener in $listeners; do
      rest=${key#"listener.name.${listener//[_-]/.}."}
      # shellcheck disable=SC2053 # a pattern
      [[ $rest == $suffix ]] || continue
      assign "listener.name.$listener.$rest" "${setting[$key]}" "${variable_of[$key]}"
      unset 'setting[$key]'
      break
    done
  done
}

# KAFKA_SSL_*_FILENAME and KAFKA_SSL_*_CREDENTIALS name files in /etc/kafka/secrets. As in the other images, they take
# precedence over a location or password that is set directly.
read_secrets() {
  local name variable file key
  may_use_tls || return 0
  for name in {KEYSTORE,TRUSTSTORE}_FILENAME {KEY,KEYSTORE,TRUSTSTORE}_CREDENTIALS; do
    variable=KAFKA_SSL_$name key=ssl.${name%_*}
    [[ -n ${!variable} ]] || continue
    file=/etc/kafka/secrets/${!variable}
    if [[ $name == *_FILENAME ]]; then
      need_file "$variable" "$file"
      setting[${key,,}.location]=$file
    else
      [[ -f $file && -r $file ]] ||  # the value may be the password itself, so do not print it
        fail "$variable must name a file in /etc/kafka/secrets that holds the password, readable by user $UID."
      setting[${key,,}.password]=$(escaped "$(tr -d '\r' <"$file")")
    fi
  done
}

# Each image has its own default. Existing data decides first, then a mounted volume.
default_log_directory() {
  local directory mount volumes=()
  for directory in /var/lib/kafka/data /bitnami/kafka/data /tmp/kafka-logs /tmp/kraft-combined-logs; do
    while read -r _ mount _; do
      [[ $directory/ == "$mount"/* ]] || continue
      [[ ! -e $directory/meta.properties ]] || { echo $directory; return; }
      if [[ $directory != /tmp/* || -w $directory || $mount == "$directory" && ! -x $mount ]]; then  # unreadable, so it may hold data
        volumes+=("$directory")
      elif [[ $mount == "$directory" ]]; then
        warn "the volume at $mount is not used, because user $UID cannot write to it. Mount it at /var/lib/kafka/data."
      fi
    done </proc/mounts
  done
  echo "${volumes[0]:-/var/lib/kafka/data}"
}

apply_defaults() {
  local key value
  default moldau.http.listener 0.0.0.0:9644
  has log.dir || has log.dirs || setting[log.dirs]=$(default_log_directory)
  ! has broker.id || default node.id "${setting[broker.id]}"
  if has advertised.listeners; then
    default listeners "$(sed -E 's|://[^,]*:([0-9]+)|://0.0.0.0:\1|g' <<<"${setting[advertised.listeners]}")"
  elif ! has listeners; then
    setting[listeners]=PLAINTEXT://:9092
    has process.roles || setting[advertised.listeners]=PLAINTEXT://localhost:9092
  fi
  # Bitnami's image has the replication factors of a single node, whatever the size of the cluster.
  if ! has process.roles || is_bitnami; then
    has process.roles || default node.id 1
    while IFS='=' read -r key value; do default "$key" "$value"; done </etc/kafka/docker/standalone.properties
  fi
}
