package kube

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheRowsOfTheTableAgree(t *testing.T) {
	for _, kind := range Kinds() {
		row := Key{Folder: kind.Folder}.Kind()
		require.Equal(t, kind.Name, row.Name, "two kinds have the folder %s", kind.Folder)
		require.Equal(t, kind.Author, row.Author, kind.Folder)
		if kind.EndsWith != "" {
			require.NotEmpty(t, Key{Folder: kind.EndsWith}.Kind().Name, kind.Name)
		}
		if kind.Makes.Folder != "" {
			require.NotEqual(t, NotRemade, Key{Folder: kind.Makes.Folder}.Kind().Remade, kind.Name)
		}
	}
	for _, folder := range []string{APIServices, Claims, ConfigMaps, CronJobs, Definitions,
		Endpoints, Events, Jobs, Leases, Namespaces, Nodes, Pods, Secrets, ServiceAccounts,
		ServiceRanges, Services, StatefulSets, Volumes} {
		require.NotEmpty(t, Key{Folder: folder}.Kind().Name, folder)
	}
}
