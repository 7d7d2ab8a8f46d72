# A CI pod whose tests use Testcontainers, with Queztl in place of a privileged Docker-in-Docker
# container. Needs Kubernetes 1.29; see docs/use/deploy.md.
apiVersion: v1
kind: Pod
metadata:
  name: tests
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  enableServiceLinks: false
  securityContext:
    # Both containers must run as the same user, since only its owner can use the engine's socket.
    runAsUser: 1000
    runAsGroup: 1000
    runAsNonRoot: true
    seccompProfile: {type: RuntimeDefault}
  initContainers:
    - name: queztl
      image: localhost/queztl:latest
      imagePullPolicy: IfNotPresent
      args: [daemon]
      # A sidecar: it starts before the tests, and ends with them.
      restartPolicy: Always
      env:
        - {name: XDG_RUNTIME_DIR, value: /run/engine}
        # A container without a limit is admitted with this much, and must not grow beyond it.
        - {name: QUEZTL_CONTAINER_SIZE, value: memory=1G}
      startupProbe:
        exec:
          command: [test, -S, /run/engine/queztl/queztld]
        periodSeconds: 1
        failureThreshold: 120
      # The tests' containers are VMs in this container.
      resources:
        requests: {cpu: "1", memory: 2Gi}
        limits: {memory: 4Gi}
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: {drop: [ALL]}
      volumeMounts:
        - {name: engine, mountPath: /run/engine}
        # At the same path in both containers, so that bind mounts work.
        - {name: workspace, mountPath: /workspace}
        - {name: data, mountPath: /var/lib/queztl}
        - {name: tmp, mountPath: /tmp}
  containers:
    # Replace this with your job, which checks its sources out into /workspace.
    - name: tests
      image: maven:3-eclipse-temurin-25
      command: [mvn, -B, -Dmaven.repo.local=/workspace/.m2, verify]
      workingDir: /workspace
      env:
        - {name: DOCKER_HOST, value: "unix:///run/engine/queztl/docker-engine"}
      securityContext:
        allowPrivilegeEscalation: false
        capabilities: {drop: [ALL]}
      volumeMounts:
        - {name: engine, mountPath: /run/engine}
        - {name: workspace, mountPath: /workspace}
  volumes:
    - {name: engine, emptyDir: {}}
    - {name: workspace, emptyDir: {}}
    - {name: data, emptyDir: {}}
    - {name: tmp, emptyDir: {}}
