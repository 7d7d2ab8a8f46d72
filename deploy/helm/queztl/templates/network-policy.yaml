{{- $policy := .Values.networkPolicy | default dict }}
{{- if $policy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "queztl.metadata" . | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "queztl.selector" . | nindent 6 }}
  policyTypes: [Ingress{{ if $policy.restrictEgress }}, Egress{{ end }}]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              {{- include "queztl.selector" . | nindent 14 }}
    # VMs may publish any other port.
    - ports:
        - {protocol: TCP, port: 1, endPort: 7449}
        - {protocol: TCP, port: 7500, endPort: 65535}
        - {protocol: UDP}
  {{- if $policy.restrictEgress }}
  egress:
    - to:
        - podSelector:
            matchLabels:
              {{- include "queztl.selector" . | nindent 14 }}
    - ports:
        - {protocol: UDP, port: 53}
        - {protocol: TCP, port: 53}
    - to:
        - ipBlock:
            cidr: 0.0.0.0/0
            except: [10.0.0.0/8, 100.64.0.0/10, 169.254.0.0/16, 172.16.0.0/12, 192.168.0.0/16]
        - ipBlock: {cidr: "2000::/3"}
    {{- range $policy.egress }}
    - {{ toJson . }}
    {{- end }}
  {{- end }}
{{- else if $policy.restrictEgress }}
{{- fail "networkPolicy.restrictEgress needs networkPolicy.enabled" }}
{{- end }}
