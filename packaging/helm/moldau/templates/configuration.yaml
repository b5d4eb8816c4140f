{{- if and .Values.login.secretName (not .Values.tls.secretName) }}
{{- fail "login.secretName requires tls.secretName: passwords must not be sent in plain text" }}
{{- end }}
{{- if gt (int .Values.controllers) (int .Values.nodes) }}
{{- fail "there are more controllers than nodes" }}
{{- end }}
{{- $voters := list }}
{{- range $node := until (int .Values.controllers) }}
{{- $host := printf "%s-%d.%s" (include "moldau.name" $) $node (include "moldau.domain" $) }}
{{- $voters = append $voters (printf "%d@%s:9093" (add1 $node) $host) }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "moldau.name" . }}
  labels: {{- include "moldau.labels" . | nindent 4 }}
data:
  # The StatefulSet adds the per-node settings.
  server.properties: |
    process.roles=broker,controller
    controller.listener.names=CONTROLLER
    controller.quorum.voters={{ join "," $voters }}
    inter.broker.listener.name=NODES
    moldau.http.listener=0.0.0.0:9644
    {{- if lt (int .Values.nodes) 3 }}
    offsets.topic.replication.factor={{ .Values.nodes }}
    transaction.state.log.replication.factor={{ .Values.nodes }}
    transaction.state.log.min.isr=1
    share.coordinator.state.topic.replication.factor={{ .Values.nodes }}
    share.coordinator.state.topic.min.isr=1
    {{- end }}
    {{- if .Values.tls.secretName }}
    {{- $protocol := ternary "SASL_SSL" "SSL" (ne .Values.login.secretName "") }}
    listener.security.protocol.map=CLIENTS:{{ $protocol }},NODES:SSL,CONTROLLER:SSL
    ssl.keystore.type=PEM
    ssl.keystore.location=/etc/kafka/secrets/tls-combined.pem
    ssl.truststore.type=PEM
    ssl.truststore.location=/etc/kafka/secrets/ca.crt
    listener.name.nodes.ssl.client.auth=required
    listener.name.controller.ssl.client.auth=required
    {{- if .Values.login.secretName }}
    sasl.enabled.mechanisms=SCRAM-SHA-512,SCRAM-SHA-256,PLAIN
    {{- end }}
    {{- else }}
    listener.security.protocol.map=CLIENTS:PLAINTEXT,NODES:PLAINTEXT,CONTROLLER:PLAINTEXT
    {{- end }}
    {{- range $key, $value := .Values.properties }}
    {{ $key }}={{ $value }}
    {{- end }}
