{{- if not .Values.existingSecret }}
{{- $installed := lookup "v1" "Secret" .Release.Namespace (include "queztl.name" .) }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "queztl.metadata" . | nindent 2 }}
data:
  secret: {{ dig "data" "secret" (randAlphaNum 43 | b64enc) $installed | quote }}
{{- end }}
