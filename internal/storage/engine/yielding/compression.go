package yielding

// FlushedCompression calls the method of the same name of the wrapped engine. Without one, it is 1.
func (e Engine) FlushedCompression() float64 {
	if c, ok := e.Engine.(interface{ FlushedCompression() float64 }); ok {
		return c.FlushedCompression()
	}
	return 1
}
