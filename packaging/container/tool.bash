# What the stand-ins for Kafka's command-line tools share. They translate their options for the moldau command.
set -o errexit -o pipefail
for part in settings java; do . /etc/kafka/docker/$part.bash; done

declare -A option=()  # by name; the values of a repeated option are on separate lines
operands=()

given() { [[ -v option[$1] ]]; }
need() { given "$1" || fail "${0##*/} needs --$1."; }
unsupported() { fail "${0##*/} in this image does not support $1. See: moldau $native_command --help"; }

# parse_options NATIVE_COMMAND "FLAG OPTION= ..." ARGUMENT...
parse_options() {
  local name value known=" $2 bootstrap-server= command-config= "
  native_command=$1
  shift 2
  while (($#)); do
    name=${1##-?(-)}
    name=${name%%=*}
    if [[ $1 != -* ]]; then
      operands+=("$1")
    elif [[ $name == version ]]; then
      exec moldau --version
    elif [[ $name == help ]]; then
      echo "${0##*/} runs \"moldau $native_command\". Options:"
      printf '  --%s\n' $known
      exit
    elif [[ $known == *[[:space:]]"$name"[[:space:]]* ]]; then
      option[$name]=
    elif [[ $known == *[[:space:]]"$name="* ]]; then
      [[ $1 == *=* || $# -gt 1 ]] || fail "--$name needs a value."
      if [[ $1 == *=* ]]; then value=${1#*=}; else value=$2; shift; fi
      option[$name]+=${option[$name]:+$'\n'}$value
    elif [[ $name == @(zookeeper|z) ]]; then
      fail "Moldau does not use ZooKeeper. Replace ${1%%=*} with:" "--bootstrap-server HOST:9092"
    else
      unsupported "${1%%=*}"
    fi
    shift
  done
}

# synonyms OPTION OTHER_NAME...
synonyms() {
  local name
  for name in "${@:2}"; do ! given "$name" || option[$1]=${option[$name]}; done
}

# forward OPTION NATIVE_OPTION: appends each occurrence of an option to the array `arguments`.
forward() {
  local value
  given "$1" || return 0
  while IFS= read -r value; do arguments+=("$2${value:+=$value}"); done <<<"${option[$1]}"
}

# Adds the login and truststore from KAFKA_OPTS to the client properties.
use_command_config() {
  export MOLDAU_COMMAND_CONFIG=$1
  read_java_options
  [[ -n $jaas_file${java_property[javax.net.ssl.trustStore]} ]] || return 0
  [[ -r $1 ]] || need_file --command-config "$1"
  read_properties "$1"
  if [[ -n $jaas_file && ${setting[security.protocol]^^} == SASL* ]] && ! has sasl.jaas.config; then
    read_jaas_file
    [[ -n ${jaas_section[KafkaClient]} ]] || fail "$jaas_file has no section KafkaClient. Add it, or set sasl.jaas.config in $1."
    default sasl.mechanism GSSAPI
    default_login sasl.jaas.config KafkaClient "${setting[sasl.mechanism],,}"
  fi
  apply_java_truststore
  # Unlinked at once, so that a health check that is killed leaves no password behind.
  local file
  file=$(mktemp)
  exec 9<>"$file"
  rm "$file"
  print_properties >&9
  MOLDAU_COMMAND_CONFIG=/proc/self/fd/9
}

# connect [SECONDS]: waits for a broker as Kafka's tools do, which init containers rely on.
connect() {
  local error deadline=$((SECONDS + ${1:-60}))
  need bootstrap-server
  # Kafka's tools accept spaces, a protocol and an empty host.
  MOLDAU_BOOTSTRAP_SERVER=$(sed -E 's#\s|\w+://##g; s#(^|,):#\1localhost:#g' <<<"${option[bootstrap-server]}")
  export MOLDAU_BOOTSTRAP_SERVER MOLDAU_PROFILE=
  ! given command-config || use_command_config "${option[command-config]}"
  until error=$(moldau api-versions 2>&1 >/dev/null); do
    # The exit codes 3 and 5 mean unreachable and timed out. Waiting does not repair a certificate.
    [[ $? == [35] && $error != *certificate* ]] && ((SECONDS < deadline)) || fail "${error#moldau: }"
    sleep 0.3
  done
}

# query ARGUMENT...: runs the moldau command with its result as JSON, but its errors as text.
query() {
  local errors code=0
  { errors=$(moldau --json "$@" 2>&1 >&3) || code=$?; } 3>&1
  [[ -z $errors ]] || jq -rR '(fromjson? | .error | objects | "moldau: \(.message)", .advice) // .' <<<"$errors" >&2
  return $code
}

# `cluster status` also fails for an unhealthy cluster, which still has an id.
cluster_id() { { query cluster status || true; } | jq -r '.cluster // empty' | grep .; }

# Kafka's tools exit with 1 on any error, and Docker reserves the exit code 2 of a health check.
trap '(($? == 0)) || exit 1' EXIT
