{{/* The settings that follow from the chart's values, as YAML. `properties` cannot override them. */}}
{{- define "moldau.fixedSettings" -}}
{{- $voters := list }}
{{- range $ordinal := until (int .Values.controllers) }}
{{- $voters = append $voters (printf "%d@%s-%d.%s:9093" (add1 $ordinal) (include "moldau.name" $) $ordinal (include "moldau.domain" $)) }}
{{- end }}
{{- $nodes := ternary "PLAINTEXT" "SSL" (empty .Values.tls.secretName) }}
{{- $clients := ternary $nodes "SASL_SSL" (empty .Values.login.secretName) }}
process.roles: broker,controller
controller.listener.names: CONTROLLER
controller.quorum.voters: {{ join "," $voters }}
inter.broker.listener.name: NODES
moldau.http.listener: 0.0.0.0:9644
listener.security.protocol.map: CLIENTS:{{ $clients }},NODES:{{ $nodes }},CONTROLLER:{{ $nodes }}
  {{- if .Values.external.enabled }},EXTERNAL:{{ $clients }}{{ end }}
{{- if .Values.balancer.enabled }}
moldau.balancer.enable: "true"
{{- end }}
{{- if and .Values.restore.enabled .Values.restore.readOnly }}
moldau.remote.read.only: "true"
{{- end }}
{{- if .Values.tls.secretName }}
{{ include "moldau.keystores" . }}
listener.name.nodes.ssl.client.auth: required
listener.name.controller.ssl.client.auth: required
{{- end }}
{{- if .Values.login.secretName }}
authorizer.class.name: org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users: {{ concat (list "User:admin" (print "User:" .Values.tls.subject)) .Values.login.superUsers | join ";" | quote }}
listener.name.nodes.ssl.principal.mapping.rules: DEFAULT
listener.name.controller.ssl.principal.mapping.rules: DEFAULT
{{- end }}
{{- end }}

{{/* The settings that `properties` can override. From three nodes up they are constant, so scaling restarts no pod. */}}
{{- define "moldau.defaultSettings" -}}
{{- if lt (int .Values.nodes) 3 }}
offsets.topic.replication.factor: "{{ .Values.nodes }}"
transaction.state.log.replication.factor: "{{ .Values.nodes }}"
transaction.state.log.min.isr: "1"
share.coordinator.state.topic.replication.factor: "{{ .Values.nodes }}"
share.coordinator.state.topic.min.isr: "1"
{{- end }}
{{- if .Values.login.secretName }}
sasl.enabled.mechanisms: SCRAM-SHA-512,SCRAM-SHA-256,PLAIN
{{- end }}
{{- end }}

{{- define "moldau.keystores" -}}
ssl.keystore.type: PEM
ssl.keystore.location: /etc/kafka/secrets/tls-combined.pem
ssl.truststore.type: PEM
ssl.truststore.location: /etc/kafka/secrets/ca.crt
{{- end }}

{{/* With TLS, the `moldau` command in the chart's pods connects as a node. */}}
{{- define "moldau.clientProperties" -}}
{{ include "moldau.propertiesFile" (set (include "moldau.keystores" . | fromYaml) "security.protocol" "SSL") }}
{{- end }}
