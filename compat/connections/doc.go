// Package connections checks that healthy clients keep their connections to cairn, as they do with
// etcd. The flag -long adds the slow cases, and nginx and HAProxy with the settings of the guide.
package connections
