# A cluster of three members of Retrograph, in the namespace `default`. They hold the same graphs, and two of them are
# enough to go on.
#
# Before, an image of your own registry in place of `retrograph:0.1.0` (deploy/Dockerfile), and a Secret with the
# certificate that clients see, for `retrograph` and `*.retrograph-members.default.svc`:
#   kubectl create secret tls retrograph-tls --cert=server.crt --key=server.key
# Then make the first member here, of an empty directory or of a data directory that you have, and leave the authority
# of the cluster for the others:
#   retrograph cluster init --data first --address retrograph-0.retrograph-members.default.svc:7690
#   kubectl create secret generic retrograph-authority --from-file=first/cluster/authority.pem
#   kubectl apply -f deploy/kubernetes/retrograph.yaml
# Once the pods wait in `Init`, hand the first member over; the others join by themselves. Remove `first` here: there may
# be one of it.
#   kubectl cp first retrograph-0:/var/lib/retrograph/arriving -c join
#   kubectl exec retrograph-0 -c join -- mv /var/lib/retrograph/arriving /var/lib/retrograph/first
# The password of the first user, unless the directory had users:
#   kubectl exec retrograph-0 -- cat /var/lib/retrograph/data/admin.credential
# Only namespaces with this label can reach health, the ledgers and the metrics. Give it to that of your Prometheus:
#   kubectl label namespace monitoring retrograph-monitoring=true
#
# A pod whose volume is lost waits in `Init`, because the lost member still has its address. The log of its container
# `join` names that member. Once you have run `retrograph cluster remove` for it, the pod joins as a new member.
# More: docs/operations/cluster.md.
apiVersion: v1
kind: ConfigMap
metadata:
  name: retrograph
data:
  retrograph.toml: |
    data = "/var/lib/retrograph/data"

    [bolt]
    listen = "0.0.0.0:7687"

    [tls]
    certificate = "/etc/retrograph/tls/tls.crt"
    key = "/etc/retrograph/tls/tls.key"

    [http]
    listen = "0.0.0.0:7474"
    metrics = "0.0.0.0:7475"
---
# Names of members: retrograph-0.retrograph-members … They find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: retrograph-members
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: retrograph}
  ports:
    - {name: bolt, port: 7687}
    - {name: members, port: 7690}
---
# Where clients connect: neo4j+s://retrograph:7687 or bolt+s://retrograph:7687.
apiVersion: v1
kind: Service
metadata:
  name: retrograph
spec:
  selector: {app: retrograph}
  ports:
    - {name: bolt, port: 7687}
---
# It has no effect unless the network plugin enforces NetworkPolicy. The kubelet's probes are not subject to it.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: retrograph
spec:
  podSelector:
    matchLabels: {app: retrograph}
  policyTypes: [Ingress]
  ingress:
    # Clients log in over TLS, from anywhere. If you enable gRPC, add its port here.
    - ports:
        - {protocol: TCP, port: 7687}
    - from:
        - podSelector:
            matchLabels: {app: retrograph}
      ports:
        - {protocol: TCP, port: 7690}
    # These need no login, and show names of graphs, tenants and analysts. No Service publishes them.
    - from:
        - namespaceSelector:
            matchLabels: {retrograph-monitoring: "true"}
      ports:
        - {protocol: TCP, port: 7474}
        - {protocol: TCP, port: 7475}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: retrograph
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: retrograph}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: retrograph
spec:
  serviceName: retrograph-members
  replicas: 3
  # All at once: a member that starts needs the others to take writes, though not to be ready.
  podManagementPolicy: Parallel
  # When they are replaced one after the other, each has time to catch up.
  minReadySeconds: 10
  selector:
    matchLabels: {app: retrograph}
  template:
    metadata:
      labels: {app: retrograph}
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "7475"
    spec:
      # The variables that Kubernetes makes of Services begin with RETROGRAPH_ too.
      enableServiceLinks: false
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 120
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        # By default the kubelet opens every file to the group at each mount, and a machine key that others can read locks
        # the signing key.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app: retrograph}
      initContainers:
        # Has an empty volume belong to a member: on 0 the first one, if it is handed over, else a new one. Each joins
        # through the one before it, so that a new cluster grows member by member. At every start it makes the keys private.
        - name: join
          image: retrograph:0.1.0
          command:
            - sh
            - -euc
            - |
              cd /var/lib/retrograph
              before=$(((${POD##*-} + 2) % 3))
              until [ -e data/MEMBER ]; do
                if [ -d first ]; then
                  rm -rf data
                  mv first data
                else
                  retrograph cluster join --data data --authority /etc/retrograph/authority/authority.pem \
                    --address "$POD.$MEMBERS:7690" "retrograph-$before.$MEMBERS:7690" || sleep 5
                fi
              done
              # The kubelet, a storage driver or `kubectl cp` may have widened the modes of keys and passwords.
              for secret in data/machine.key data/signing.keys data/admin.credential data/cluster/*.pem; do
                [ ! -e "$secret" ] || chmod 600 "$secret"
              done
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: MEMBERS, value: retrograph-members.default.svc}
          securityContext: &locked
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: ["ALL"]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/retrograph}
            - {name: authority, mountPath: /etc/retrograph/authority, readOnly: true}
      containers:
        - name: retrograph
          image: retrograph:0.1.0
          args: ["serve", "--config", "/etc/retrograph/retrograph.toml"]
          # Only the file says where health is told.
          env:
            - {name: RETROGRAPH_HTTP_LISTEN, value: ""}
            - {name: RETROGRAPH_DATA, value: ""}
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            # Drivers are told where to find each member.
            - {name: RETROGRAPH_BOLT_ADVERTISE, value: "$(POD).retrograph-members.default.svc:7687"}
          ports:
            - {name: bolt, containerPort: 7687}
            - {name: members, containerPort: 7690}
            - {name: health, containerPort: 7474}
            - {name: metrics, containerPort: 7475}
          startupProbe:
            httpGet: {path: /health/live, port: health}
            periodSeconds: 2
            failureThreshold: 150
          livenessProbe:
            httpGet: {path: /health/live, port: health}
            periodSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /health/ready, port: health}
            periodSeconds: 5
          resources:
            requests: {cpu: "1", memory: 2Gi}
            limits: {memory: 4Gi}
          securityContext: *locked
          volumeMounts:
            - {name: data, mountPath: /var/lib/retrograph}
            - {name: configuration, mountPath: /etc/retrograph/retrograph.toml, subPath: retrograph.toml}
            - {name: tls, mountPath: /etc/retrograph/tls, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        # The root file system is read-only, and the downloads of LOAD CSV need a temporary folder.
        - name: tmp
          emptyDir: {}
        - name: configuration
          configMap: {name: retrograph}
        - name: tls
          secret: {secretName: retrograph-tls, defaultMode: 0440}
        - name: authority
          secret: {secretName: retrograph-authority, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: ["ReadWriteOnce"]
        resources:
          requests: {storage: 20Gi}
