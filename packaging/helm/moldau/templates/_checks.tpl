{{/* Rejects values that contradict each other. values.schema.json checks each value by itself. */}}
{{- define "moldau.checkValues" -}}
{{- if not (regexMatch `^[a-z]([a-z0-9-]{0,48}[a-z0-9])?$` (include "moldau.name" .)) }}
  {{- fail (printf "%s cannot name the services: choose a release name or fullnameOverride that gives at most 50 lowercase letters, digits and dashes, starting with a letter" (include "moldau.name" .)) }}
{{- end }}
{{- with .Values }}
{{- if gt (int .controllers) (int .nodes) }}
  {{- fail (printf "nodes=%v would leave out voters of the metadata quorum: keep at least %v nodes, or, for a new cluster, lower controllers" .nodes .controllers) }}
{{- end }}
{{- if regexMatch `@|:[^/]*$` .image.repository }}
  {{- fail "image.repository must not include a tag or digest: move that to image.tag, such as 1.2.3 or 1.2.3@sha256:..." }}
{{- end }}
{{- if and .login.secretName (not .tls.secretName) }}
  {{- fail "login.secretName requires tls.secretName: passwords must not be sent in plain text" }}
{{- end }}
{{- if and .login.secretName (not .tls.subject) }}
  {{- fail "login.secretName requires tls.subject, by which the authorizer knows the nodes: set it to what follows `subject=` in the output of `openssl x509 -noout -subject -nameopt RFC2253 -in tls-combined.pem`" }}
{{- end }}
{{- $attribute := `[\w.]+=([^ ,+\\]|\\.)([^,+\\]|\\.)*` }}
{{- if and .tls.subject (or (hasPrefix "subject=" .tls.subject) (not (regexMatch (printf `^%s([,+]%[1]s)*$` $attribute) .tls.subject))) }}
  {{- fail "tls.subject is not in the notation of principals, such as CN=moldau,O=Acme, in which the order matters too: use what follows `subject=` in the output of `openssl x509 -noout -subject -nameopt RFC2253 -in tls-combined.pem`" }}
{{- end }}
{{- if not (regexMatch `^([1-9]\d*(([kKMGT]i?)?B)?)?$` (include "moldau.text" (list "scaling.throttle" .scaling.throttle))) }}
  {{- fail "scaling.throttle is not a rate: write a whole number of bytes per second, such as 50MB or 50MiB" }}
{{- end }}
{{- if and .restore.enabled .restore.readOnly (not .restore.at) }}
  {{- fail "restore.readOnly requires restore.at, so that all pods use the same restore point: take a time from `moldau backup list`" }}
{{- end }}
{{- if and .login.superUsers (not .login.secretName) }}
  {{- fail "login.superUsers has no effect without authentication: set login.secretName" }}
{{- end }}
{{- if .external.enabled }}
  {{- if and (eq .external.type "LoadBalancer") (not (contains "{ordinal}" .external.host)) }}
    {{- fail "each broker's load balancer needs its own name: set external.host to a pattern such as kafka-{ordinal}.example.com" }}
  {{- end }}
  {{- /* A first port above the default range implies that the cluster has its own range. */}}
  {{- $lastPort := ternary 32767 65535 (le (int .external.nodePort) 32767) }}
  {{- if and (eq .external.type "NodePort") (gt (add .external.nodePort .nodes) $lastPort) }}
    {{- fail (printf "the pods' node ports would exceed %d: set external.nodePort to at most %d" $lastPort (sub $lastPort .nodes)) }}
  {{- end }}
  {{- if and (eq .external.type "NodePort") .external.sourceRanges }}
    {{- fail "external.sourceRanges does not restrict a NodePort: remove it and use a firewall, or set external.type=LoadBalancer" }}
  {{- end }}
{{- end }}
{{- range $label, $_ := include "moldau.labels" $ | fromYaml }}
  {{- if hasKey $.Values.podLabels $label }}
    {{- fail (printf "the chart sets the label %s: remove it from podLabels" $label) }}
  {{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/* Rejects settings in `properties` and `extraEnv` that contradict the other values. */}}
{{- define "moldau.checkSettings" -}}
{{- $settings := include "moldau.textMap" .Values.properties | fromJson }}
{{- range .Values.extraEnv }}
  {{- if hasPrefix "KAFKA_" .name }}
    {{- $key := .name | trimPrefix "KAFKA_" | trimPrefix "CFG_" | replace "_" "." | lower }}
    {{- $_ := set $settings $key (include "moldau.text" (list .name .value)) }}
  {{- end }}
{{- end }}
{{- $reserved := concat (include "moldau.fixedSettings" . | fromYaml | keys) (list
  "node.id" "broker.id" "listeners" "advertised.listeners" "controller.quorum.bootstrap.servers"
  "security.inter.broker.protocol" "log.dir" "log.dirs" "moldau.balancer.enable") }}
{{- if .Values.racks.enabled }}{{ $reserved = append $reserved "broker.rack" }}{{ end }}
{{- if .Values.login.secretName }}
  {{- $reserved = concat $reserved (list "listener.name.clients.plain.sasl.jaas.config" "listener.name.external.plain.sasl.jaas.config") }}
{{- end }}
{{- $alternatives := dict "listeners" "external" "advertised.listeners" "external.host" "super.users" "login.superUsers"
  "listener.security.protocol.map" "tls and login" "moldau.balancer.enable" "balancer.enabled" }}
{{- range $key, $value := $settings }}
  {{- if has $key $reserved }}
    {{- $advice := ternary (print ", and use " (get $alternatives $key)) "" (hasKey $alternatives $key) }}
    {{- fail (printf "the chart controls %s: remove it from properties and extraEnv%s" $key $advice) }}
  {{- end }}
  {{- if and (regexMatch `(replication\.factor|min\.isr|min\.insync\.replicas)$` $key) (gt (atoi $value) (int $.Values.nodes)) }}
    {{- fail (printf "%s=%s needs more brokers than nodes=%v: lower it, or raise nodes" $key $value $.Values.nodes) }}
  {{- end }}
{{- end }}
{{- include "moldau.checkSecurity" (list .Values $settings) }}
{{- end }}

{{/* (list VALUES SETTINGS): rejects security settings that would have no effect on the chart's listeners, and an
     open external listener. */}}
{{- define "moldau.checkSecurity" -}}
{{- $values := first . }}
{{- $settings := last . }}
{{- $login := $values.login.secretName }}
{{- range $key, $value := $settings }}
  {{- $listener := regexFind `^listener\.name\.[^.]+\.` $key }}
  {{- $base := trimPrefix $listener $key }}
  {{- /* Includes the image's variables for users and certificates, and a JAAS file in KAFKA_OPTS. */}}
  {{- $sasl := or (regexMatch `^((plain|scram.+|oauthbearer|gssapi)\.)?sasl\.|^client\.(users|passwords)` $base)
    (contains "java.security.auth.login.config" $value) }}
  {{- $tls := regexMatch `^(ssl|tls)\.` $base }}
  {{- $problem := "" }}
  {{- if and (or $sasl $tls) (not (regexMatch `^$|\.(clients|external|nodes|controller)\.$` $listener)) }}
    {{- $problem = "on the chart's listeners: name one of clients, external, nodes and controller" }}
  {{- else if and $sasl (regexMatch `\.(nodes|controller)\.$` $listener) }}
    {{- $problem = "between nodes, which use certificates: remove it" }}
  {{- else if and $sasl (not $login) }}
    {{- $problem = "without SASL: set login.secretName, or remove it" }}
  {{- else if and $tls (not $values.tls.secretName) }}
    {{- $problem = "without TLS: set tls.secretName, or remove it" }}
  {{- else if and $login (has $key (list "ssl.client.auth" "tls.client.auth")) (ne $value "none") }}
    {{- $problem = "with login: use listener.name.clients.ssl.client.auth and listener.name.external.ssl.client.auth" }}
  {{- else if and (eq $key "authorizer.class.name") $value (not $values.tls.secretName) }}
    {{- $problem = "while clients and nodes are all anonymous: set login.secretName instead" }}
  {{- else if and (has $key (list "super.users" "allow.everyone.if.no.acl.found")) (not (or $login (hasKey $settings "authorizer.class.name"))) }}
    {{- $problem = "without an authorizer: set login.secretName, or remove it" }}
  {{- end }}
  {{- if $problem }}{{ fail (printf "%s in properties or extraEnv protects nothing %s" $key $problem) }}{{ end }}
{{- end }}
{{- if and (get $settings "authorizer.class.name") (not $login) (ne (get $settings "allow.everyone.if.no.acl.found") "true") }}
  {{- $superUsers := regexSplit `\s*;\s*` (get $settings "super.users" | trim) -1 }}
  {{- $isMapped := contains "ssl.principal.mapping.rules" (keys $settings | join " ") }}
  {{- if not (or (has (print "User:" $values.tls.subject) $superUsers) $isMapped) }}
    {{- fail "the authorizer would deny the nodes each other's requests: set tls.subject, and add User:SUBJECT to the property super.users" }}
  {{- end }}
{{- end }}
{{- $clientAuth := "" }}
{{- range list "ssl.client.auth" "tls.client.auth" "listener.name.external.ssl.client.auth" "tls.external.client.auth" }}
  {{- $clientAuth = dig . $clientAuth $settings }}
{{- end }}
{{- if and $values.external.enabled (not (or $login (eq $clientAuth "required") $values.external.allowUnauthenticated)) }}
  {{- fail "external.enabled would let anyone who reaches the port read and delete all data: set login.secretName, or tls.secretName and the property ssl.client.auth=required, or external.allowUnauthenticated=true" }}
{{- end }}
{{- end }}

{{/* Rejects changes after which restarted nodes could not form a quorum with the others. */}}
{{- define "moldau.checkUpgrade" -}}
{{- with lookup "v1" "ConfigMap" .Release.Namespace (include "moldau.name" .) | dig "data" "server.properties" "" }}
  {{- $voters := regexFind `(?m)^controller\.quorum\.voters=.*` . | splitList "," | len }}
  {{- if ne $voters (int $.Values.controllers) }}
    {{- fail (printf "controllers cannot be changed: the metadata quorum has %d voters. Set controllers=%d, and scale with nodes" $voters $voters) }}
  {{- end }}
  {{- if eq (contains "CONTROLLER:SSL" .) (empty $.Values.tls.secretName) }}
    {{- fail "TLS cannot be turned on or off in a rollout: run `helm uninstall`, which keeps the volumes, and install again under the same name" }}
  {{- end }}
{{- end }}
{{- end }}
