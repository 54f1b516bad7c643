module github.com/cairn-kv/cairn/docs/site

go 1.27.0

require (
	github.com/alecthomas/chroma/v2 v2.27.0
	github.com/yuin/goldmark v1.8.8
)

require github.com/dlclark/regexp2/v2 v2.2.1 // indirect
