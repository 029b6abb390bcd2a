#!/bin/sh
# Within platform/isolate.sh: starts etcd, kube-apiserver and the controllers for StatefulSets,
# quotas and deletion on its loopback, and writes $KUBECONFIG. There is no kubelet.
# For root, HOT_BACKUP_TEST_OPERATOR_CRD can name a file with the operator's real CRD.
# shellcheck source=tests/install/platform/functions.sh
. "$PROJECT/tests/install/platform/functions.sh"
mkdir "$STATE/control-plane"
cd "$STATE/control-plane" || exit
server=https://127.0.0.1:6443
token=$(openssl rand -hex 16)
echo "$token,tester,1,system:masters" > tokens.csv
openssl ecparam -name prime256v1 -genkey -noout -out accounts.key
cat > "$KUBECONFIG" << END
current-context: test
users: [{name: test, user: {token: "$token"}}]
clusters: [{name: test, cluster: {server: "$server", certificate-authority: "$PWD/apiserver.crt"}}]
contexts: [{name: test, context: {cluster: test, user: test}}]
END

etcd --data-dir etcd --unsafe-no-fsync > /run/etcd.log 2>&1 &
kube-apiserver --etcd-servers http://127.0.0.1:2379 --cert-dir . --token-auth-file tokens.csv \
    --bind-address 127.0.0.1 --advertise-address 127.0.0.1 --endpoint-reconciler-type none \
    --service-account-key-file accounts.key --service-account-signing-key-file accounts.key \
    --service-account-issuer $server --service-cluster-ip-range 10.96.0.0/24 \
    --disable-admission-plugins ServiceAccount --watch-cache=false > /run/apiserver.log 2>&1 &
await "the API server does not start" curl --silent --fail --noproxy '*' --cacert apiserver.crt \
    --oauth2-bearer "$token" $server/readyz

definition=${HOT_BACKUP_TEST_OPERATOR_CRD:-$PROJECT/tests/install/kubernetes/definition.yaml}
quietly kubectl create -f "$definition"
await "the CRD is not served" kubectl get rabbitmqclusters
kube-controller-manager --kubeconfig "$KUBECONFIG" --secure-port 0 --leader-elect=false \
    --controllers statefulset,resourcequota,garbagecollector,pvc-protection \
    > /run/controllers.log 2>&1 &
