// The keys for TLS and for tokens.

package main

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"time"
)

// writeCertificate makes KIND.pem, KIND.key and KIND.pub. One certificate serves the CA, the members and the user root.
func writeCertificate(dir, kind string) {
	var key crypto.Signer
	if kind == "rsa" {
		key = must(rsa.GenerateKey(rand.Reader, 2048))
	} else {
		key = must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	}
	c := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "root"}, IsCA: true,
		BasicConstraintsValid: true, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0),
		IPAddresses: []net.IP{{127, 0, 0, 1}}, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageDigitalSignature}
	save := func(ending, blockType string, der []byte) {
		text := pem.EncodeToMemory(&pem.Block{Type: blockType, Bytes: der})
		check(os.WriteFile(filepath.Join(dir, kind+ending), text, 0o600))
	}
	save(".pem", "CERTIFICATE", must(x509.CreateCertificate(rand.Reader, c, c, key.Public(), key)))
	save(".key", "PRIVATE KEY", must(x509.MarshalPKCS8PrivateKey(key)))
	save(".pub", "PUBLIC KEY", must(x509.MarshalPKIXPublicKey(key.Public())))
}

func clientTLS(dir, kind string) *tls.Config {
	pair := must(tls.LoadX509KeyPair(filepath.Join(dir, kind+".pem"), filepath.Join(dir, kind+".key")))
	config := &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: x509.NewCertPool()}
	config.RootCAs.AddCert(pair.Leaf)
	return config
}
