apiVersion: v1
kind: PersistentVolume
metadata: {name: blog-data}
spec:
  accessModes: [ReadWriteOnce]
  capacity: {storage: 1Gi}
  persistentVolumeReclaimPolicy: Delete
  csi: {driver: example.com, volumeHandle: blog-data}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 1Gi}}
---
# Only a Pod with a node protects its claim.
apiVersion: v1
kind: Node
metadata: {name: n1}
---
apiVersion: v1
kind: Pod
metadata: {name: writer}
spec:
  nodeName: n1
  tolerations: [{operator: Exists}]
  containers: [{name: writer, image: none}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
