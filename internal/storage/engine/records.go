package engine

// GetEach is View.Records for an engine whose Get needs no search on a disk.
func GetEach(get func(Space, []byte) ([]byte, bool, error), n int, key func(int) []byte,
	fn func([]byte) bool) error {
	for i := range n {
		value, ok, err := get(Key, key(i))
		if err != nil || !ok || !fn(value) {
			return err
		}
	}
	return nil
}
