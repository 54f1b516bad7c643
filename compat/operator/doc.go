// Package operator tests what operators do to clusters of real processes while clients write:
// upgrades from each release, take-overs from etcd, restores, and mistakes with files and disks.
package operator
