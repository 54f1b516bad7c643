//go:build e2e && unix

package docs

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"
)

// Tests have no Docker engine. So each service is a process with a loopback address of its own.
func TestCommandsOfTheComposeGuide(t *testing.T) {
	t.Parallel()
	b, err := os.ReadFile("../examples/compose/compose.yaml")
	require.NoError(t, err)
	var file struct {
		Services map[string]struct {
			Environment map[string]string
			Healthcheck struct{ Test []string }
		}
	}
	require.NoError(t, yaml.Unmarshal(b, &file))
	require.Len(t, file.Services, 3)

	start, healthy := ". ./.env\n", ""
	for name, service := range file.Services {
		environment := "ETCD_DATA_DIR=" + name + ".etcd"
		for variable, value := range service.Environment {
			value = strings.Replace(value, "//0.0.0.0:", "//"+name+":", 1)
			environment += fmt.Sprintf(" %s=%q", variable, value) // the shell also knows ${A:?B}
		}
		start += inBackground(name, environment+" cairn")
		require.Equal(t, "CMD", service.Healthcheck.Test[0])
		healthy += until("inside " + name + " " + strings.Join(service.Healthcheck.Test[1:], " "))
	}
	docker := `inside() { ETCDCTL_ENDPOINTS=10.0.0.${1#m}:2379 "${@:2}"; }
docker() {
  case $2 in
  up) ` + regexp.MustCompile(`//m(\d):`).ReplaceAllString(start, "//10.0.0.$1:") + healthy + ` ;;
  exec) inside "${@:3}" ;;
  esac
}
`
	sh := loopbackShell(t)
	page := follow(t, func(script string) string { return sh(docker + script) },
		readBlocks(t, "guide/install.md"))
	page.run(".env")
	page.run("compose up")
	page.run("compose exec")
}
