apiVersion: v1
kind: Service
metadata:
  {{- include "queztl.metadata" . | nindent 2 }}
spec:
  clusterIP: None
  # Nodes must find each other to become ready, and while they drain.
  publishNotReadyAddresses: true
  selector:
    {{- include "queztl.selector" . | nindent 4 }}
  ports:
    - {name: cluster, port: 7450}
