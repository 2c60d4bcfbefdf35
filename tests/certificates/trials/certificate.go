package main

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"math/big"
	"time"
)

// A certificate is encoded by hand, because crypto/x509 refuses to make many that exist in the wild.
type certificate struct {
	version     int // 1 or 3
	serial      int64
	subject     []byte
	key         crypto.Signer
	from, until time.Duration // Relative to now.
	extensions  []pkix.Extension
	digest      crypto.Hash
	usesPSS     bool
	issuer      *certificate // Nil: it signs itself.
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func encode(value any) []byte { return must(asn1.Marshal(value)) }

func tagged(tag int, isCompound bool, content []byte) asn1.RawValue {
	return asn1.RawValue{Class: asn1.ClassContextSpecific, Tag: tag, IsCompound: isCompound, Bytes: content}
}

// commonNames is a subject with these common names, as strings of the ASN.1 type `tag`.
func commonNames(tag int, names ...string) []byte {
	subject := pkix.RDNSequence{{{Type: asn1.ObjectIdentifier{2, 5, 4, 10}, Value: "store"}}}
	for _, name := range names {
		value := asn1.RawValue{Tag: tag, Bytes: []byte(name)}
		subject = append(subject, pkix.RelativeDistinguishedNameSET{{Type: asn1.ObjectIdentifier{2, 5, 4, 3}, Value: value}})
	}
	return encode(subject)
}

// add appends the extension 2.5.29.number.
func (c *certificate) add(number int, isCritical bool, value any) {
	id := asn1.ObjectIdentifier{2, 5, 29, number}
	c.extensions = append(c.extensions, pkix.Extension{Id: id, Critical: isCritical, Value: encode(value)})
}

func (c *certificate) signer() *certificate {
	if c.issuer == nil {
		return c
	}
	return c.issuer
}

// algorithm is that of the signature.
func (c *certificate) algorithm() (pkix.AlgorithmIdentifier, crypto.SignerOpts) {
	type oid = asn1.ObjectIdentifier
	switch c.signer().key.(type) {
	case ed25519.PrivateKey:
		return pkix.AlgorithmIdentifier{Algorithm: oid{1, 3, 101, 112}}, crypto.Hash(0)
	case *ecdsa.PrivateKey:
		ends := map[crypto.Hash]oid{crypto.SHA1: {1}, crypto.SHA224: {3, 1}, crypto.SHA256: {3, 2}, crypto.SHA512: {3, 4}}
		return pkix.AlgorithmIdentifier{Algorithm: append(oid{1, 2, 840, 10045, 4}, ends[c.digest]...)}, c.digest
	}
	rsaWith := func(last int, parameters asn1.RawValue) pkix.AlgorithmIdentifier {
		return pkix.AlgorithmIdentifier{Algorithm: oid{1, 2, 840, 113549, 1, 1, last}, Parameters: parameters}
	}
	if !c.usesPSS {
		ends := map[crypto.Hash]int{crypto.SHA1: 5, crypto.SHA224: 14, crypto.SHA256: 11, crypto.SHA512: 13}
		return rsaWith(ends[c.digest], asn1.NullRawValue), c.digest
	}
	// Go accepts only a salt that is as long as the digest.
	salt := c.digest.Size()
	sha256 := encode(pkix.AlgorithmIdentifier{Algorithm: oid{2, 16, 840, 1, 101, 3, 4, 2, 1}, Parameters: asn1.NullRawValue})
	mask := encode(rsaWith(8, asn1.RawValue{FullBytes: sha256}))
	parameters := encode([]asn1.RawValue{tagged(0, true, sha256), tagged(1, true, mask), tagged(2, true, encode(salt))})
	return rsaWith(10, asn1.RawValue{FullBytes: parameters}), &rsa.PSSOptions{SaltLength: salt, Hash: crypto.SHA256}
}

// signed wraps the fields of a certificate or of a revocation list, with a signature of c's issuer.
func (c *certificate) signed(fields []any) []byte {
	body := encode(fields)
	algorithm, options := c.algorithm()
	signature := must(crypto.SignMessage(c.signer().key, rand.Reader, body, options))
	return encode([]any{asn1.RawValue{FullBytes: body}, algorithm, asn1.BitString{Bytes: signature, BitLength: 8 * len(signature)}})
}

func (c *certificate) der() []byte {
	algorithm, _ := c.algorithm()
	now := time.Now().UTC().Truncate(time.Second)
	fields := []any{big.NewInt(c.serial), algorithm, asn1.RawValue{FullBytes: c.signer().subject},
		[]time.Time{now.Add(c.from), now.Add(c.until)}, asn1.RawValue{FullBytes: c.subject},
		asn1.RawValue{FullBytes: must(x509.MarshalPKIXPublicKey(c.key.Public()))}}
	if c.version == 3 {
		fields = append([]any{tagged(0, true, encode(2))}, fields...)
	}
	if c.version == 3 && len(c.extensions) > 0 {
		fields = append(fields, tagged(3, true, encode(c.extensions)))
	}
	return c.signed(fields)
}

// revocations is a list by the issuer of c that names this serial number.
func (c *certificate) revocations(serial int64) []byte {
	algorithm, _ := c.algorithm()
	now := time.Now().UTC().Truncate(time.Second)
	return c.signed([]any{1, algorithm, asn1.RawValue{FullBytes: c.signer().subject}, now, now.Add(time.Hour),
		[]any{[]any{big.NewInt(serial), now}}})
}

func ecdsaKey(curve elliptic.Curve) crypto.Signer { return must(ecdsa.GenerateKey(curve, rand.Reader)) }

// RSA keys take long to make, so the cases share them.
var (
	rsaKeys    = []crypto.Signer{must(rsa.GenerateKey(rand.Reader, 2048)), must(rsa.GenerateKey(rand.Reader, 2048))}
	weakRSAKey = must(rsa.GenerateKey(rand.Reader, 1024))
)
