apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "moldau.name" . }}
  labels: {{- include "moldau.labels" . | nindent 4 }}
  {{- with .Values.annotations }}
  annotations: {{ include "moldau.textMap" . }}
  {{- end }}
spec:
  serviceName: {{ include "moldau.name" . }}-nodes
  replicas: {{ .Values.nodes }}
  # A new cluster needs a majority of its controllers running at the same time.
  podManagementPolicy: Parallel
  minReadySeconds: {{ int .Values.rollout.minReadySeconds }}
  selector:
    matchLabels: {{- include "moldau.selector" . | nindent 6 }}
  template:
    metadata:
      {{- $checksum := include (print $.Template.BasePath "/configuration.yaml") . | sha256sum }}
      labels: {{ include "moldau.textMap" (merge (include "moldau.labels" . | fromYaml) .Values.podLabels) }}
      annotations: {{ include "moldau.textMap" (merge (dict "checksum/configuration" $checksum) .Values.podAnnotations) }}
    spec:
      # The preStop hook, and then the controlled shutdown
      terminationGracePeriodSeconds: {{ add .Values.rollout.maxWaitSeconds 300 }}
      {{- include "moldau.pod" . | nindent 6 }}
      {{- if .Values.topologySpreadConstraints }}
      topologySpreadConstraints: {{- toYaml .Values.topologySpreadConstraints | nindent 8 }}
      {{- else if .Values.racks.enabled }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: {{- include "moldau.selector" . | nindent 14 }}
      {{- end }}
      affinity:
        {{- if .Values.affinity }}
        {{- toYaml .Values.affinity | nindent 8 }}
        {{- else }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "moldau.selector" . | nindent 20 }}
        {{- end }}
      containers:
        - name: moldau
          {{- include "moldau.container" . | nindent 10 }}
          command: {{- list "bash" "-c" (.Files.Get "scripts/start") | toYaml | nindent 12 }}
          lifecycle:
            preStop:
              exec:
                command: {{- list "bash" "-c" (.Files.Get "scripts/wait-to-stop") | toYaml | nindent 18 }}
          env:
            - {name: CHART_DOMAIN, value: {{ include "moldau.domain" . }}}
            - {name: CHART_CONTROLLERS, value: "{{ .Values.controllers }}"}
            - {name: CHART_MAX_WAIT_SECONDS, value: "{{ int .Values.rollout.maxWaitSeconds }}"}
            {{- if .Values.tls.secretName }}
            - {name: CHART_POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: MOLDAU_BOOTSTRAP_SERVER, value: "$(CHART_POD).$(CHART_DOMAIN):9094"}
            - {name: MOLDAU_COMMAND_CONFIG, value: /mnt/chart/client.properties}
            {{- end }}
            {{- with .Values.login.secretName }}
            - {name: CHART_PASSWORD, valueFrom: {secretKeyRef: {name: {{ quote . }}, key: password}}}
            {{- end }}
            {{- with .Values.restore }}{{ if .enabled }}
            - name: CHART_RESTORE_OPTIONS
              value: --brokers {{ untilStep 1 (int (add1 $.Values.nodes)) 1 | join "," }}
                {{- with .at }} --at {{ . }}{{ end }}
                {{- if .acceptLosses }} --accept-losses{{ end }}
                {{- if .acceptDifferences }} --accept-differences{{ end }}
                {{- if .readOnly }} --read-only{{ end }}
            {{- end }}{{ end }}
            {{- if .Values.racks.enabled }}
            - {name: CHART_ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}}
            {{- end }}
            {{- if .Values.external.enabled }}
            {{- with .Values.external.host }}
            - {name: CHART_EXTERNAL_HOST, value: {{ quote . }}}
            {{- else }}
            - {name: CHART_EXTERNAL_HOST, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}
            {{- end }}
            {{- if eq .Values.external.type "NodePort" }}
            - {name: CHART_FIRST_NODE_PORT, value: "{{ add1 .Values.external.nodePort }}"}
            {{- else }}
            - {name: CHART_EXTERNAL_PORT, value: "{{ .Values.external.port }}"}
            {{- end }}
            {{- end }}
            {{- range .Values.extraEnv }}
            {{- if hasKey . "value" }}
            - {{ set (deepCopy .) "value" (include "moldau.text" (list .name .value)) | toJson }}
            {{- else }}
            - {{ toJson . }}
            {{- end }}
            {{- end }}
          {{- with .Values.extraEnvFrom }}
          envFrom: {{- toYaml . | nindent 12 }}
          {{- end }}
          ports:
            - {name: clients, containerPort: 9092}
            - {name: controller, containerPort: 9093}
            - {name: nodes, containerPort: 9094}
            {{- if .Values.external.enabled }}
            - {name: external, containerPort: 9095}
            {{- end }}
            - {name: http, containerPort: 9644}
          readinessProbe:
            httpGet: {path: /ready, port: http}
            periodSeconds: 5
            timeoutSeconds: 5
          {{- if .Values.restore.enabled }}
          startupProbe:  # a restore may take a week
            httpGet: {path: /health, port: http}
            periodSeconds: 5
            failureThreshold: 120000
          {{- end }}
          livenessProbe:
            httpGet: {path: /health, port: http}
            initialDelaySeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
            terminationGracePeriodSeconds: 60
          {{- with .Values.resources }}
          resources: {{- toYaml . | nindent 12 }}
          {{- end }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/kafka}
            - {name: configuration, mountPath: /mnt/chart}
            - {name: pod-configuration, mountPath: /mnt/shared/config}
            - {name: scratch, mountPath: /opt/kafka/config}
            - {name: scratch, mountPath: /tmp}
            {{- if .Values.tls.secretName }}
            - {name: tls, mountPath: /etc/kafka/secrets}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: configuration
          configMap:
            name: {{ include "moldau.name" . }}
        - name: pod-configuration
          emptyDir: {}
        - name: scratch
          emptyDir: {}
        {{- if .Values.tls.secretName }}
        - name: tls
          secret:
            secretName: {{ .Values.tls.secretName | quote }}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
