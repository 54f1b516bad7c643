package vfstest

// Handles returns the number of files and directories that are open.
func (m *Memory) Handles() int {
	defer m.begin()()
	return m.root.countHandles()
}

// countHandles misses nothing, because Memory does not remove what is open.
func (n *node) countHandles() int {
	count := n.handles
	for _, child := range n.children {
		count += child.countHandles()
	}
	return count
}
