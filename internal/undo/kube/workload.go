package kube

import (
	"fmt"
)

// maxReplicas bounds the claims that are derived from one number in a StatefulSet.
const maxReplicas = 10_000

// MountedClaims returns the claims that the Pods of a workload need. k is the workload's key.
func (o Object) MountedClaims(k Key) (all []Key) {
	steps := k.Kind().podPath
	if steps == nil {
		return nil
	}
	pod := o.body
	for _, step := range steps {
		pod = pod.get(step)
	}

	for _, volume := range pod.get(spec).all(field{1, "volumes"}) {
		if !volume.isJSON { // JSON has the fields of the source inline
			volume = volume.get(field{number: 2})
		}
		name := volume.get(field{10, "persistentVolumeClaim"}).get(field{1, "claimName"}).text()
		if name != "" {
			all = append(all, Key{Claims, k.Namespace, name})
		}
	}
	if k.Folder != StatefulSets {
		return all
	}

	first := o.body.get(spec).get(field{11, "ordinals"}).get(field{1, "start"}).number()
	for _, template := range o.body.get(spec).all(field{4, "volumeClaimTemplates"}) {
		prefix := template.get(metadata).get(field{1, "name"}).text() + "-" + k.Name + "-"
		for i := uint64(0); i < o.Replicas() && len(all) < maxReplicas; i++ {
			all = append(all, Key{Claims, k.Namespace, fmt.Sprint(prefix, first+i)})
		}
	}
	return all
}
