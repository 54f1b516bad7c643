package wire

// V2TokenPrefix begins the token that an administrator of the v2 API gets from Authenticate. Such a
// token shows that authentication of the v3 API is off. The number is the version.
const V2TokenPrefix = "v2-root-1:"
