apiVersion: v2
name: queztl
description: A cluster that runs VMs in unprivileged pods, without KVM
type: application
# The packages and the release replace this by the version in pom.xml (scripts/chart.sh).
version: 0.0.0-checkout
kubeVersion: ">=1.25.0-0"
