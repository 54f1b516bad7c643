package process

// Etcdutl returns the program with which the operators of a minor version of etcd restore a backup.
func Etcdutl(version string) (path string, err error) {
	switch version {
	case "3.4":
		_, etcdctl, err := V2Etcd()
		return etcdctl, err
	case "3.7":
		return Tool("etcdutl")
	}
	return link(moduleOf(version), "go.etcd.io/etcd/etcdutl/v3")
}
