# Translates what KAFKA_OPTS tells Java into settings: the JAAS file, the default truststore, and krb5.conf.

declare -A java_property=()
declare -A jaas_section=()  # by name: the section's login modules, separated by spaces
declare -A jaas_options=()  # by "SECTION MODULE", in the notation of sasl.jaas.config
declare -A login_module=(
  [plain]=org.apache.kafka.common.security.plain.PlainLoginModule
  [scram-sha-256]=org.apache.kafka.common.security.scram.ScramLoginModule
  [scram-sha-512]=org.apache.kafka.common.security.scram.ScramLoginModule
  [oauthbearer]=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule
  [gssapi]=com.sun.security.auth.module.Krb5LoginModule
)

read_java_options() {
  local option options
  read -r -d '' -a options <<<"$JAVA_TOOL_OPTIONS $KAFKA_HEAP_OPTS $KAFKA_JVM_PERFORMANCE_OPTS $KAFKA_JMX_OPTS \
    $KAFKA_OPTS $EXTRA_ARGS" || true
  for option in "${options[@]}"; do
    [[ ! $option =~ ^-D([^=]+)=?(.*) ]] || java_property[${BASH_REMATCH[1]}]=${BASH_REMATCH[2]}
  done
  jaas_file=${java_property[java.security.auth.login.config]##?(=)?(file:)}
  [[ -z ${java_property[java.security.krb5.conf]} ]] || export KRB5_CONFIG=${java_property[java.security.krb5.conf]}
}

jaas_quoted() {
  local text=${1//\\/\\\\}
  printf '"%s"' "${text//\"/\\\"}"
}

# The next three functions share `tokens`, `lines`, `position` and `token` with read_jaas_file.
tokenize_jaas_file() {
  local line number=0 in_comment=false
  local pattern='^[[:space:]]*(/\*|/.*|"([^"\]|\\.)*"|'\''[^'\'']*'\''|[^[:space:]{};="/]+|[^[:space:]])(.*)'
  while IFS= read -r line || [[ -n $line ]]; do
    ((++number))
    while true; do
      if $in_comment; then
        [[ $line == *'*/'* ]] || break
        line=${line#*'*/'} in_comment=false
      fi
      [[ $line =~ $pattern ]] || break
      line=${BASH_REMATCH[3]}
      case ${BASH_REMATCH[1]} in
        '/*') in_comment=true ;;
        /*) ;;
        *) tokens+=("${BASH_REMATCH[1]}") lines+=("$number") ;;
      esac
    done
  done <"$jaas_file"
}

# expect_token PATTERN DESCRIPTION. The message quotes nothing, because any token may be a password.
expect_token() {
  token=${tokens[position]}
  # shellcheck disable=SC2053 # $1 is a pattern
  [[ ${token,,} == $1 ]] || fail "$jaas_file:${lines[position]:-${lines[-1]}}: expected $2. The syntax is:" \
    "KafkaServer { ${login_module[plain]} required user_alice=\"PASSWORD\"; };"
  ((++position))
}

# Java replaces ${NAME} with a system property. Placeholders of config providers have a colon, and are left alone.
expand_token() {
  local rest=$token value
  while [[ $rest =~ \$\{([^:}]+)\}(.*) ]]; do
    rest=${BASH_REMATCH[2]} value=${java_property[${BASH_REMATCH[1]}]}
    [[ -n $value ]] || fail "$jaas_file:${lines[position - 1]}: \${NAME} needs -DNAME=VALUE in KAFKA_OPTS."
    value=$(jaas_quoted "$value")
    token=${token/"\${${BASH_REMATCH[1]}}"/${value:1:-1}}
  done
}

read_jaas_file() {
  local tokens=() lines=() position=0 token section module options word='@([!{};="]*|"*")'
  need_file java.security.auth.login.config "$jaas_file"
  tokenize_jaas_file
  while ((position < ${#tokens[@]})); do
    expect_token "$word" "a section name"
    section=${token//\"/}
    [[ -z ${jaas_section[$section]} ]] || fail "$jaas_file has two sections $section. Merge them."
    expect_token '{' "an opening brace"
    while [[ ${tokens[position]} != '}' ]]; do
      expect_token "$word" "a login module or a closing brace"
      module=$token options=
      expect_token '@(required|requisite|sufficient|optional)' '"required"'
      while [[ ${tokens[position]} != ';' ]]; do
        expect_token "$word" "an option or a semicolon"
        options+=" $token="
        expect_token '=' "an equals sign"
        expect_token "$word" "a value in double quotes"
        expand_token
        options+=$token
      done
      ((++position))
      jaas_section[$section]+=" $module"
      # Kafka takes an option from the first module that has it; in sasl.jaas.config, the last value counts.
      jaas_options[$section $module]=$options${jaas_options[$section $module]}
    done
    ((++position))
    expect_token ';' "a semicolon after the closing brace"
  done
}

# default_login KEY SECTION MECHANISM
default_login() {
  local module
  for module in ${jaas_section[$2]}; do
    # shellcheck disable=SC2046 # one argument per module
    [[ " ${login_module[*]} " == *" $module "* ]] ||
      fail "$jaas_file: $2 uses $module, but Moldau cannot load Java classes. Use one of:" \
        $(printf '%s\n' "${login_module[@]}" | sort -u)
  done
  module=${login_module[$3]}
  [[ -z $module ]] || default "$1" "$(escaped "$module required${jaas_options[$2 $module]};")"
}

# As in Kafka, a listener's sasl.jaas.config comes first, then the section LISTENER.KafkaServer, then KafkaServer.
apply_jaas_file() {
  local listener mechanism key section
  [[ -n $jaas_file ]] || return 0
  for listener in $(listeners_using SASL); do
    for mechanism in $(mechanisms_of "$listener"); do
      key=listener.name.$listener.$mechanism.sasl.jaas.config section=$listener.KafkaServer
      ! has "$key" || continue
      ((${#jaas_section[@]})) || read_jaas_file
      [[ -n ${jaas_section[$section]} ]] || section=KafkaServer
      [[ -n ${jaas_section[$section]} ]] ||
        fail "$jaas_file has no section KafkaServer or $listener.KafkaServer for ${mechanism^^}. Add one:" \
          "KafkaServer { ${login_module[$mechanism]} required ...; };"
      default_login "$key" "$section" "$mechanism"
    done
  done
}

# Java's default truststore applies to TLS peers and identity providers that have no truststore of their own.
apply_java_truststore() {
  local key options store=${java_property[javax.net.ssl.trustStore]}
  local password=${java_property[javax.net.ssl.trustStorePassword]}
  [[ -n $store ]] || return 0
  if [[ "${!setting[*]}" != *ssl.truststore.certificates* ]] && ! has ssl.truststore.location; then
    setting[ssl.truststore.location]=$store
    [[ -z $password ]] || setting[ssl.truststore.password]=$(escaped "$password")
  fi
  options=$(escaped "ssl.truststore.location=$(jaas_quoted "$store") ssl.truststore.password=$(jaas_quoted "$password")")
  for key in "${!setting[@]}"; do
    [[ ${setting[$key]} == *OAuthBearerLoginModule* && ${setting[$key]} != *ssl.truststore.* ]] || continue
    setting[$key]="${setting[$key]%;*} $options;"
  done
}

check_java_options() {
  local key allowed=${java_property[org.apache.kafka.sasl.oauthbearer.allowed.urls]}
  for key in "${!java_property[@]}"; do
    [[ $key != @(java.security.@(properties|manager|policy)|jdk.tls.@(*protocols|*cipherSuites|disabled*)|*.checkRevocation) ]] ||
      fail "-D$key restricts Java, which Moldau does not use. Remove the option. To restrict TLS, set:" \
        "${prefix}SSL_ENABLED_PROTOCOLS: TLSv1.3" "${prefix}SSL_CIPHER_SUITES: TLS_AES_256_GCM_SHA384"
  done
  for key in "${!setting[@]}"; do
    [[ -n $allowed && $key == *sasl.oauthbearer.*.endpoint.url && ${setting[$key]} != *'${'* ]] || continue
    [[ $allowed == '*' || ,$allowed, == *,"${setting[$key]//\\/}",* ]] ||
      fail "$(name_of "$key") is not among the allowed URLs. Correct it, or use this in KAFKA_OPTS:" \
        "-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=$allowed,${setting[$key]}"
  done
  [[ -z $JMX_PORT$KAFKA_JMX_PORT && $KAFKA_OPTS$EXTRA_ARGS != *-javaagent* ]] ||
    warn "JMX and Java agents have no effect. Prometheus can scrape /metrics at ${setting[moldau.http.listener]}."
}
