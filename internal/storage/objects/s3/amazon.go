package s3

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/encrypt"
	"github.com/minio/minio-go/v7/pkg/s3utils"
)

// chooseAmazonHost corrects two habits of the library. It prefers dual-stack names, which private
// IPv4 endpoints do not cover. And it sends requests for a region that it lacks to us-east-1.
func chooseAmazonHost(c *minio.Client, bucket string) error {
	endpoint := *c.EndpointURL()
	if !s3utils.IsAmazonEndpoint(endpoint) {
		return nil
	}
	dualStack := strings.Contains(endpoint.Host, ".dualstack.") ||
		strings.EqualFold(env("USE_DUALSTACK_ENDPOINT"), "true")
	c.SetS3EnableDualstack(dualStack)
	region := cmp.Or(env("REGION", "DEFAULT_REGION"), s3utils.GetRegionFromURL(endpoint))
	if region == "" || !fallsBack(endpoint.Host, region) {
		return nil
	}
	if strings.Contains(bucket, ".") {
		return fmt.Errorf("cairn does not know the region %q, and reaches only buckets without a "+
			"dot there: check AWS_REGION, or use another bucket", region)
	}
	if dualStack {
		region = "dualstack." + region
	}
	c.SetS3TransferAccelerate("s3." + region + ".amazonaws.com") // it only replaces the host
	return nil
}

// fallsBack reports whether the library lacks a region. Its table shows only in the URLs that it
// makes. This sends no request.
func fallsBack(host, region string) bool {
	c, err := minio.New(host, &minio.Options{Region: region,
		Creds: credentials.NewStaticV4("unused", "unused", "")})
	if err != nil || region == "us-east-1" {
		return false
	}
	u, err := c.PresignedGetObject(context.Background(), "bucket", "name", time.Minute, nil)
	return err == nil && strings.HasSuffix(u.Host, ".us-east-1.amazonaws.com")
}

// serverSideEncryption returns the headers that some bucket policies demand, or nil.
func serverSideEncryption() (encrypt.ServerSide, error) {
	switch kind, key := os.Getenv("CAIRN_S3_SSE"), os.Getenv("CAIRN_S3_SSE_KMS_KEY_ID"); {
	case kind == "aws:kms", kind == "" && key != "":
		return encrypt.NewSSEKMS(key, nil)
	case kind == "AES256" && key == "":
		return encrypt.NewSSE(), nil
	case kind == "":
		return nil, nil
	}
	return nil, errors.New("CAIRN_S3_SSE must be aws:kms, or AES256 without " +
		"CAIRN_S3_SSE_KMS_KEY_ID")
}
