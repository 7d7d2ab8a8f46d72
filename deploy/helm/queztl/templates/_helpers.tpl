{{/* The name of all objects. A StatefulSet's labels leave room for 52 characters. */}}
{{- define "queztl.name" -}}
{{- $name := ternary .Release.Name (printf "%s-queztl" .Release.Name) (contains "queztl" .Release.Name) -}}
{{- $name | replace "." "-" | trunc 52 | trimSuffix "-" -}}
{{- end }}

{{- define "queztl.selector" -}}
app.kubernetes.io/name: queztl
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "queztl.metadata" -}}
name: {{ include "queztl.name" . }}
namespace: {{ .Release.Namespace | quote }}
labels:
  {{- include "queztl.selector" . | nindent 2 }}
  app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/* The headless service's name, which resolves to all pods. */}}
{{- define "queztl.domain" -}}
{{ include "queztl.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The first three pods, so that scaling beyond them restarts none, and then all that exist. */}}
{{- define "queztl.peers" -}}
{{- $least := ternary .Values.autoscaling.minReplicas .Values.replicas .Values.autoscaling.enabled -}}
{{- range until (int (min 3 $least)) -}}
{{ include "queztl.name" $ }}-{{ . }}.{{ include "queztl.domain" $ }},
{{- end -}}
{{ include "queztl.domain" . }}
{{- end }}
