//go:build e2e && unix

package docs

import "testing"

func TestCommandsOfTheFrameworksGuide(t *testing.T) {
	t.Parallel()
	runPage(t, "guide/frameworks.md", emptyServer,
		"cairn services | grep 'Kratos *version=v2'\n"+useRolesOfFrameworks)
}

// useRolesOfFrameworks sends the requests that the source of Kratos and Kitex has, with the roles
// of the page: an instance writes and deletes its key, and a caller reads and watches a prefix.
const useRolesOfFrameworks = `
OUT=roles
for name in root order pay; do
  cairn user add $name:secret
  cairn user grant-role $name $name
done
cairn auth enable
use() { # USER PREFIX KEY
  export ETCDCTL_USER=$1:secret
  cairn put "$3" instance --ttl 10m
  cairn get "$2" --prefix | grep -F "$3"
  cairn watch "$2" --prefix --rev 1 >$OUT 2>&1 &
  eventually grep -qF "$3" $OUT
  kill $!
  cairn del "$3"
}
use order /microservices/order /microservices/order/n2
use pay kitex/registry-etcd/pay/ kitex/registry-etcd/pay/10.0.0.9:8888
use pay /pay/ /pay/10.0.0.9:8888
`
