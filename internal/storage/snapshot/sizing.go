package snapshot

// EstimateSize returns the size of a file with so many pairs, whose keys and values have so many
// bytes together. It takes all pairs to be of one size. With others, the file can be up to twice as
// large, because small pairs do not share the pages of large ones.
func EstimateSize(pairs, bytes int64) int64 {
	if pairs <= 0 {
		return 0
	}
	const room = pageSize - pageHeaderSize
	each := elementSize + bytes/pairs
	if each <= room {
		return pairs * pageSize / (room / each)
	}
	return pairs * int64(packer{size: pageHeaderSize + int(each)}.pages()) * pageSize
}

// EtcdQuota returns a --quota-backend-bytes for an etcd whose file has a size. etcd counts the
// whole file, and needs room for new revisions and for free pages. So the quota is twice the size,
// rounded up.
func EtcdQuota(size int64) int64 {
	const step = 64 << 20
	return (2*size/step + 1) * step
}
