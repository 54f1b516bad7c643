package v3api

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/cairn-kv/cairn/test/testtime"
)

const issuerKey = "the key of an outside issuer"

func signClaims(claims string) string {
	encode := base64.RawURLEncoding.EncodeToString
	body := encode([]byte(`{"alg":"HS256"}`)) + "." + encode([]byte(claims))
	mac := hmac.New(sha256.New, []byte(issuerKey))
	mac.Write([]byte(body))
	return body + "." + encode(mac.Sum(nil))
}

// claimsTable combines forms of each claim. The present revision is 3.
func claimsTable() (all []string) {
	for _, user := range []string{`"username":"root"`, `"username":"ghost"`, `"username":7`,
		`"Username":"root"`} {
		for _, revision := range []string{"1", "3", "3.0", "3.9", "3e0", "999999",
			"9223372036854775807", "18446744073709551615", `"3"`, "null"} {
			for _, more := range []string{"", `,"exp":9999999999`, `,"exp":9999999999.5`,
				`,"exp":1`, `,"exp":0`, `,"exp":"x"`, `,"nbf":9999999999`, `,"iat":9999999999`,
				`,"iat":"x"`, `,"sub":42`, `,"aud":{}`, `,"jti":1,"iss":[]`, `,"USERNAME":"x"`} {
				all = append(all, fmt.Sprintf(`{%s,"revision":%s%s}`, user, revision, more))
			}
		}
	}
	return all
}

func TestTokensOfAnOutsideIssuer(t *testing.T) {
	key := filepath.Join(t.TempDir(), "key")
	require.NoError(t, os.WriteFile(key, []byte(issuerKey), 0o600))
	var results [2]map[string]string
	for i, p := range both() {
		s := start(t, p, "--bcrypt-cost", "4", "--auth-token",
			"jwt,sign-method=HS256,priv-key="+key)
		call := func(token, method string, q proto.Message) error {
			ctx := testtime.Context(t)
			ctx = metadata.AppendToOutgoingContext(ctx, "token", token)
			return s.conn.Invoke(ctx, method, q, &emptypb.Empty{})
		}
		require.NoError(t, call("", pb.Auth_UserAdd_FullMethodName,
			&pb.AuthUserAddRequest{Name: "root", Password: "pw"}))
		require.NoError(t, call("", pb.Auth_UserGrantRole_FullMethodName,
			&pb.AuthUserGrantRoleRequest{User: "root", Role: "root"}))
		require.NoError(t, call("", pb.Auth_AuthEnable_FullMethodName, &pb.AuthEnableRequest{}))
		results[i] = map[string]string{}
		for _, claims := range claimsTable() {
			token := signClaims(claims)
			results[i][claims] = fmt.Sprintf("put: %v, auth status: %v",
				call(token, put, &pb.PutRequest{Key: []byte("k")}),
				call(token, pb.Auth_AuthStatus_FullMethodName, &pb.AuthStatusRequest{}))
		}
	}
	require.Contains(t, results[0][`{"username":"root","revision":3}`], "put: <nil>")
	for _, claims := range claimsTable() {
		assert.Equal(t, results[0][claims], results[1][claims], claims)
	}
}
