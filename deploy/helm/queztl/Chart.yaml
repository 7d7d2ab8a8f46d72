apiVersion: v2
name: queztl
description: A cluster that runs VMs in unprivileged pods, without KVM
type: application
version: 0.1.0
kubeVersion: ">=1.25.0-0"
