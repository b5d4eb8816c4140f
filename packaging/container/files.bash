# The properties files in a container: reads the mounted one, and finds others that were meant for the server.

mount_points=({/mnt/shared/config,/etc/kafka/docker,"$bitnami_mounted",$bitnami_config}/server.properties)
is_mount_point() { [[ " ${mount_points[*]} " == *" $1 "* ]]; }

read_mounted_file() {
  local file found
  for file in "${mount_points[@]}"; do
    [[ -e $file ]] || continue
    [[ -z $found ]] || fail "both $found and $file are mounted. Remove one of them."
    need_file "the mounted configuration" "$file"
    read_properties "$file"
    found=$file
  done
}

# Confluent's name for the generated file is a link, which `sed -i` replaces with an edited copy.
adopt_edited_copy() {
  local link=/etc/kafka/kafka.properties
  [[ ! -L $link && -s $link ]] && is_replaceable $link || return 0
  cat $link >$config
  ln -sf $config $link
}

# Prints the properties files in the configuration directories of all images, one per line.
properties_files() {
  local file
  for file in {/mnt/shared/config,/etc/kafka,/opt/kafka/config,"$bitnami_mounted",$bitnami_config}/{,kraft/}*.properties \
    {,/opt}/bitnami/kafka/conf/*.properties {/bitnami/kafka,/etc/kafka/secrets}/server.properties "$KAFKA_CONF_FILE" \
    $(awk '$2 ~ /\/server\.properties$/ { print $2 }' /proc/mounts); do
    [[ ! -f $file ]] || echo "$file"
  done
}

# A node that lacks a quorum or listeners may have them in a file with the wrong name or place.
check_unread_files() {
  local file keys='process\.roles|(advertised\.)?listeners|controller\.quorum\.[a-z.]+|(node|broker)\.id'
  ! has_quorum || [[ -z ${setting[listeners]}${setting[advertised.listeners]} ]] || return 0
  while read -r file; do
    ! is_mount_point "$file" && ! is_replaceable "$file" || continue
    [[ $file != */server.properties ]] && ! grep -qsE "^\s*($keys)\s*[=:]" "$file" ||
      fail "$file is not read. Mount it at ${mount_points[0]}."
  done < <(properties_files)
}

# Prints the settings of a file that keep clients out. Clients' own files and Kafka's samples have none of them.
restrictions_in() {
  local key
  local -A setting=()
  read_properties "$1"
  for key in "${!setting[@]}"; do
    case $key=${setting[$key]} in
      authorizer.class.name=?* | allow.everyone.if.no.acl.found=false* | *ssl.client.auth=required*) ;;
      *sasl.enabled.mechanisms=?* | listener.name.*.sasl.jaas.config=?* | ?(advertised.)listeners=*@(SASL|SSL)*) ;;
      listener.security.protocol.map=*)
        [[ ${setting[$key]//@(SSL:SSL|SASL_SSL:SASL_SSL|SASL_PLAINTEXT:SASL_PLAINTEXT)} == *:@(SASL|SSL)* ]] || continue ;;
      *) continue ;;
    esac
    printf '%s %s\n' "$key" "${setting[$key]}"
  done
}

check_unread_restrictions() {
  local file key value
  while read -r file; do
    [[ -r $file && ! $file -ef $config ]] || continue
    while read -r key value; do
      ! is_mount_point "$file" || [[ ! -v setting[$key] ]] || continue  # a variable may override the mounted file
      [[ ${setting[$key]%%+( )} == "$value" ]] ||
        fail "$file is not read, so its $key would have no effect. Mount it at ${mount_points[0]}, or remove it."
    done < <(restrictions_in "$file")
  done < <(properties_files)
}
