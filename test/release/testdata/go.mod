// This file keeps the fixtures out of the zip that users of the module download.
module github.com/cairn-kv/cairn/test/release/testdata

go 1.27.0
