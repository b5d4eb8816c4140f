apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "moldau.name" . }}
  labels: {{- include "moldau.labels" . | nindent 4 }}
spec:
  serviceName: {{ include "moldau.name" . }}-nodes
  replicas: {{ .Values.nodes }}
  # A new cluster needs a majority of its controllers running at the same time.
  podManagementPolicy: Parallel
  # Gives followers time to catch up before the next node restarts.
  minReadySeconds: 20
  selector:
    matchLabels: {{- include "moldau.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "moldau.labels" . | nindent 8 }}
      annotations:
        checksum/configuration: {{ include (print $.Template.BasePath "/configuration.yaml") . | sha256sum }}
    spec:
      terminationGracePeriodSeconds: 300
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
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
          image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command:
            - bash
            - -c
            - |
              number=${HOSTNAME##*-}
              host=$HOSTNAME.{{ include "moldau.domain" . }}
              export KAFKA_NODE_ID=$((number + 1)) KAFKA_LISTENERS=CLIENTS://:9092,NODES://:9094
              export KAFKA_ADVERTISED_LISTENERS=CLIENTS://$host:9092,NODES://$host:9094
              if ((number < {{ .Values.controllers }})); then
                KAFKA_LISTENERS+=,CONTROLLER://:9093
              else
                export KAFKA_PROCESS_ROLES=broker
              fi
              {{- if .Values.login.secretName }}
              login="org.apache.kafka.common.security.plain.PlainLoginModule required user_admin=\"$ADMIN_PASSWORD\";"
              export KAFKA_LISTENER_NAME_CLIENTS_PLAIN_SASL_JAAS_CONFIG=$login
              {{- end }}
              exec /etc/kafka/docker/run
          {{- if .Values.login.secretName }}
          env:
            - name: ADMIN_PASSWORD
              valueFrom:
                secretKeyRef:
                  name: {{ .Values.login.secretName }}
                  key: password
          {{- end }}
          ports:
            - {name: clients, containerPort: 9092}
            - {name: controller, containerPort: 9093}
            - {name: nodes, containerPort: 9094}
            - {name: http, containerPort: 9644}
          readinessProbe:
            httpGet: {path: /ready, port: http}
            periodSeconds: 5
          livenessProbe:
            httpGet: {path: /health, port: http}
            initialDelaySeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          {{- with .Values.resources }}
          resources: {{- toYaml . | nindent 12 }}
          {{- end }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/kafka}
            - {name: configuration, mountPath: /mnt/shared/config}
            - {name: scratch, mountPath: /opt/kafka/config}
            - {name: scratch, mountPath: /tmp}
            {{- if .Values.tls.secretName }}
            - {name: tls, mountPath: /etc/kafka/secrets}
            {{- end }}
      volumes:
        - name: configuration
          configMap:
            name: {{ include "moldau.name" . }}
        - name: scratch
          emptyDir: {}
        {{- if .Values.tls.secretName }}
        - name: tls
          secret:
            secretName: {{ .Values.tls.secretName }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
