package v3

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// test/e2e/clients/stacks/grpc.js checks the messages of these files against a member.
func TestOwnServicesHaveProtoFiles(t *testing.T) {
	s := newTestServer(t, newMember(t), nil)
	s.RegisterHealer(nil)
	method := regexp.MustCompile(`rpc (\w+)\((stream )?\S+ returns \((stream )?`)
	for service, info := range s.GetServiceInfo() {
		name, own := strings.CutPrefix(service, "cairn.")
		if !own {
			continue
		}
		file, err := os.ReadFile("../../../api/cairn/" + strings.ToLower(name) + ".proto")
		require.NoError(t, err)
		var declared, served []string
		for _, m := range method.FindAllStringSubmatch(string(file), -1) {
			declared = append(declared, fmt.Sprint(m[1], m[2] != "", m[3] != ""))
		}
		for _, m := range info.Methods {
			served = append(served, fmt.Sprint(m.Name, m.IsClientStream, m.IsServerStream))
		}
		require.ElementsMatch(t, served, declared, service)
	}
}
