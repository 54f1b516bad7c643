// Package connections checks that healthy clients keep their connections to cairn, as they do with
// etcd. The flag -long adds the slow cases, and nginx and HAProxy with the settings of the guide.
// It also checks that no request fails while "cairn render" changes the upstreams of nginx.
package connections
