# A node's configuration in memory: read from properties files and variables, and written as a properties file.
# Values are kept in the notation of a properties file, so escapes and ${provider:...} placeholders pass through.
shopt -s extglob
shopt -u patsub_replacement 2>/dev/null || true

config=/opt/kafka/config/server.properties
setup_copy=${config%/*}/.after-setup  # what Bitnami's setup.sh has generated, until its run.sh starts
declare -A setting=()      # by config key
declare -A variable_of=()  # the variable that set a key, if any
prefix=KAFKA_              # of the variables that messages suggest; empty if the node reads only a file

warn() { echo "moldau: warning: $*" >&2; }

# fail MESSAGE [LINE...]: exits. The lines are meant to be pasted into a Compose file, or else into the node's file.
fail() {
  local line key
  echo "moldau: $1" >&2
  for line in "${@:2}"; do
    if [[ -z $prefix && $line =~ ^([A-Z_]+):\ (.*) ]]; then
      key=${BASH_REMATCH[1],,}
      line=${key//_/.}=${BASH_REMATCH[2]}
    fi
    echo "    $line" >&2
  done
  exit 2
}

has() { [[ -n ${setting[$1]} ]]; }
has_quorum() { has process.roles && { has controller.quorum.voters || has controller.quorum.bootstrap.servers; }; }
default() { [[ -v setting[$1] ]] || setting[$1]=$2; }
# Nodes on the host network share the image's default HTTP port, and start without it if another has it.
mark_default_http_listener() {
  [[ ${setting[moldau.http.listener]} != 0.0.0.0:9644 ]] || export MOLDAU_HTTP_LISTENER_IS_DEFAULT=1
}
name_of() { echo "${variable_of[$1]:-$1}"; }
is_true() { [[ ${1,,} == @(true|yes|1) ]]; }
need_file() { [[ -f $2 && -r $2 ]] || fail "$1: cannot read $2. Mount the file there, readable by user $UID."; }

# escaped TEXT: prints UTF-8 text as a value of a properties file, whose encoding is ISO 8859-1.
escaped() {
  local text=${1//\\/\\\\}
  if [[ $1 == *[![:ascii:]]* ]]; then
    text=$(printf %s "$1" | jq --raw-input --slurp --ascii-output .)
    text=${text:1:-1}
  fi
  text=${text//$'\r'/\\r}
  printf %s "${text//$'\n'/\\n}"
}

is_continued() { [[ $1 == *\\ && $1 =~ (^|[^\\])(\\\\)*\\$ ]]; }

read_properties() {
  local line next
  while IFS= read -r line || [[ -n $line ]]; do
    line=${line%$'\r'}
    [[ $line =~ ^[[:space:]]*[^#![:space:]] ]] || continue
    while is_continued "$line"; do
      IFS= read -r next || true
      [[ ${next%$'\r'} =~ ^[[:space:]]*(.*) ]]
      line=${line%\\}${BASH_REMATCH[1]}
    done
    [[ $line =~ ^[[:space:]]*([^=:[:space:]]+)[[:space:]]*[=:]?[[:space:]]*(.*) ]] || continue
    setting[${BASH_REMATCH[1]}]=${BASH_REMATCH[2]}
  done <"$1"
}

print_properties() {
  local key
  for key in "${!setting[@]}"; do printf '%s=%s\n' "$key" "${setting[$key]}"; done | sort
}

# assign KEY VALUE VARIABLE: a variable overrides a file, but not another variable. Values may be secret.
assign() {
  [[ -z ${variable_of[$1]} || ${setting[$1]} == "$2" ]] ||
    fail "${variable_of[$1]} and $3 set $1 to different values. Remove one of them."
  setting[$1]=$2 variable_of[$1]=$3
}

# Prints the names of the listeners that the node opens or connects to, in lower case.
listener_names() {
  local entry
  for entry in ${setting[listeners]//,/ } ${setting[controller.listener.names]//,/ }; do
    entry=${entry%%:*}
    echo "${entry,,}"
  done | sort -u
}

protocol_of() {
  local entry map=${setting[listener.security.protocol.map]// /} protocol=$1
  for entry in ${map//,/ }; do
    [[ ${entry,,} != "$1":* ]] || protocol=${entry#*:}
  done
  echo "${protocol^^}"
}

# listeners_using SASL|SSL
listeners_using() {
  local listener
  for listener in $(listener_names); do
    [[ $(protocol_of "$listener") != *$1* ]] || echo "$listener"
  done
}

# A placeholder may hide a TLS listener.
may_use_tls() { [[ -n $(listeners_using SSL) || $(listener_names)${setting[listener.security.protocol.map]} == *'${'* ]]; }

# Prints the SASL mechanisms that the node accepts or uses on a listener, in lower case.
mechanisms_of() {
  local list=${setting[listener.name.$1.sasl.enabled.mechanisms]:-${setting[sasl.enabled.mechanisms]:-GSSAPI}}
  ! is_controller_listener "$1" || list+=,${setting[sasl.mechanism.controller.protocol]}
  list=${list,,}
  echo "${list//,/ }"
}

is_controller_listener() {
  local names=${setting[controller.listener.names]// /}
  [[ ,${names,,}, == *,"$1",* ]]
}

# The image declares no volume: an anonymous one at /var/lib/kafka/data would hide the data in a volume at /var/lib/kafka.
warn_without_volume() {
  local directory mount type directories=${setting[log.dirs]:-${setting[log.dir]}},${setting[metadata.log.dir]}
  [[ $directories != *'${'* ]] || return 0
  for directory in ${directories//,/ }; do
    while read -r _ mount type _; do
      [[ $directory/ != "$mount"/* || $type == tmpfs ]] || continue 2
    done </proc/mounts
    warn "$directory is not on a volume, so its data is lost when the container is recreated. To keep it, mount a volume there."
  done
}

# The image has no sample configuration: a node started from it would ignore the cluster and security variables.
refuse_missing_sample() {
  [[ -e $1 || $1 != ?(*/)@(config|etc/kafka)/?(kraft/)server.properties ]] ||
    fail "$1 does not exist: this image has no sample configuration. Remove the custom command, and the image formats \
and starts the node itself. Or mount your own file, or first run /etc/kafka/docker/configure, which writes $config from the variables."
}

generated_header="# Generated at every start of the container."
is_replaceable() { [[ ! -s $1 ]] || grep -qxF "$generated_header" "$1"; }
