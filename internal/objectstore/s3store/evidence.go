package s3store

import (
	"encoding/base64"
	"encoding/hex"
	"strings"

	awsmiddleware "github.com/aws/aws-sdk-go-v2/aws/middleware"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

// rawResponse returns the HTTP response of a call of the SDK that has succeeded.
func rawResponse(result middleware.Metadata) *smithyhttp.Response {
	return awsmiddleware.GetRawResponse(result).(*smithyhttp.Response)
}

// confirmsPut reports whether the response to a PUT with the Content-MD5 digest is that of a store.
// An ETag alone is no evidence, since static web pages have one. With KMS or a customer key the ETag
// is not the MD5, so an empty response with a header of the storage API counts too. So it
// does if the digest is empty.
func confirmsPut(result middleware.Metadata, digest string) bool {
	r := rawResponse(result)
	etag := strings.Trim(r.Header.Get("Etag"), `"`)
	if sum, err := hex.DecodeString(etag); err == nil && digest != "" && base64.StdEncoding.EncodeToString(sum) == digest {
		return true
	}
	if etag == "" || r.ContentLength > 0 {
		return false
	}
	for name := range r.Header {
		// CloudFront adds X-Amz-Cf-* to any response.
		if strings.HasPrefix(name, "X-Goog-") || (strings.HasPrefix(name, "X-Amz-") && !strings.HasPrefix(name, "X-Amz-Cf-")) {
			return true
		}
	}
	return false
}
