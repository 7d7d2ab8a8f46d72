apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "queztl.metadata" . | nindent 2 }}
spec:
  serviceName: {{ include "queztl.name" . }}
  {{- if not .Values.autoscaling.enabled }}
  replicas: {{ int .Values.replicas }}
  {{- end }}
  # No node is ready before the others have started.
  podManagementPolicy: Parallel
  # In a rolling update, the next pod must have learnt the new address of this one.
  minReadySeconds: 35
  selector:
    matchLabels:
      {{- include "queztl.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "queztl.selector" . | nindent 8 }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ add .Values.drainSeconds 60 }}
      securityContext:
        runAsNonRoot: true
        {{- with .Values.user }}
        runAsUser: {{ int . }}
        runAsGroup: {{ int . }}
        fsGroup: {{ int . }}
        {{- end }}
        {{- with (.Values.kvm).group }}
        supplementalGroups: [{{ int . }}]
        {{- end }}
        # Otherwise each start would change the modes of the files in VMs' volumes.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{ toJson . }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{ toJson . }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{ toJson . }}
      {{- end }}
      {{- if .Values.affinity }}
      affinity: {{ toJson .Values.affinity }}
      {{- else }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    {{- include "queztl.selector" . | nindent 20 }}
      {{- end }}
      containers:
        - name: queztl
          image: {{ printf "%s:%s" .Values.image.repository .Values.image.tag | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            - cluster
            - serve
            - --name=$(POD_NAME)
            - --address=$(POD_NAME).{{ include "queztl.domain" . }}
            - --peers={{ include "queztl.peers" . }}
            - --secret-file=/etc/queztl/secret
            - --probes=0.0.0.0:7440
            - --drain-timeout={{ int .Values.drainSeconds }}s
            - --
            {{- range .Values.daemonArgs }}
            - {{ quote . }}
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            {{- range .Values.env }}
            - {{ toJson . }}
            {{- end }}
          ports:
            - {name: probes, containerPort: 7440}
            - {name: cluster, containerPort: 7450}
          startupProbe:
            httpGet: {path: /livez, port: probes}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 150
          readinessProbe:
            httpGet: {path: /readyz, port: probes}
            periodSeconds: 3
            timeoutSeconds: 5
          # Patient, because a restart of the container restarts its VMs.
          livenessProbe:
            httpGet: {path: /livez, port: probes}
            periodSeconds: 20
            timeoutSeconds: 15
            failureThreshold: 6
          {{- $resources := deepCopy (.Values.resources | default dict) }}
          {{- with (.Values.kvm).resource }}
          {{- $resources = merge $resources (dict "limits" (dict . "1")) }}
          {{- end }}
          {{- with $resources }}
          resources: {{ toJson . }}
          {{- end }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/queztl}
            - {name: tmp, mountPath: /tmp}
            - {name: secret, mountPath: /etc/queztl, readOnly: true}
            {{- range .Values.volumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        - {name: tmp, emptyDir: {}}
        - name: secret
          secret:
            secretName: {{ .Values.existingSecret | default (include "queztl.name" .) | quote }}
        {{- range .Values.volumes }}
        - {{ toJson . }}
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
