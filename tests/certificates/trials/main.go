// Shows drawn certificates to MetaStore and to Go as etcd sets it up, each in a real handshake. The verdicts and the
// users must be equal. Usage: go run . [-from SEED] [-cases N] JUDGE, where JUDGE is built from ../judge.cc.
package main

import (
	"crypto"
	"crypto/elliptic"
	"crypto/tls"
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
)

// present starts the side that shows the trial's certificates. It returns the judge's end of the connection.
func present(t trial) *os.File {
	pair := must(syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0))
	own := connectionOf(os.NewFile(uintptr(pair[0]), "own"))
	shown := &tls.Certificate{Certificate: t.presented, PrivateKey: t.key}
	config := &tls.Config{
		InsecureSkipVerify:   true,
		GetCertificate:       func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return shown, nil },
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return shown, nil },
	}
	side := tls.Client
	if t.server != "" {
		side = tls.Server
	}
	go func() {
		defer own.Close()
		// It ends with the judge's alert or close. Only the judge's verdict counts.
		_, _ = io.Copy(io.Discard, side(own, config))
	}()
	return os.NewFile(uintptr(pair[1]), "judge")
}

func connectionOf(file *os.File) net.Conn {
	defer file.Close()
	return must(net.FileConn(file))
}

type files struct{ own, authorities, revocations string }

func verdictOfGo(t trial, f files) string {
	info := transport.TLSInfo{CertFile: f.own, KeyFile: f.own, TrustedCAFile: f.authorities, CRLFile: f.revocations,
		ServerName: t.server, AllowedCNs: strings.Fields(t.commonName), AllowedHostnames: strings.Fields(t.allowedHost)}
	configure, side := info.ServerConfig, tls.Server
	if t.server != "" {
		configure, side = info.ClientConfig, tls.Client
	}
	config, err := configure()
	if err != nil {
		return "refused " + err.Error()
	}
	info.ConfigureCRLVerification(config)
	connection := side(connectionOf(present(t)), config)
	defer connection.Close()
	if err := connection.Handshake(); err != nil {
		return "refused " + err.Error()
	}
	return "accepted " + connection.ConnectionState().VerifiedChains[0][0].Subject.CommonName
}

func verdictOfMetaStore(judge string, t trial, f files) string {
	socket := present(t)
	defer socket.Close()
	command := exec.Command(judge, f.own, f.authorities, f.revocations, t.commonName, t.allowedHost, t.server)
	command.Stdin, command.Stderr = socket, os.Stderr
	return string(must(command.Output()))
}

func compare(judge string, first, cases uint64) int {
	folder := must(os.MkdirTemp("", "metastore-certificates-"))
	defer os.RemoveAll(folder)
	save := func(name string, content []byte) string {
		if content == nil {
			return ""
		}
		path := filepath.Join(folder, name)
		return must(path, os.WriteFile(path, content, 0o600))
	}
	own := certificate{version: 3, serial: 1, subject: commonNames(asn1.TagUTF8String, "judge"), from: -time.Hour,
		until: time.Hour, key: ecdsaKey(elliptic.P256()), digest: crypto.SHA256}
	ownFile := save("own", append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: own.der()}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: must(x509.MarshalPKCS8PrivateKey(own.key))})...))
	var accepted, refused, stricter, different uint64
	for seed := first; seed < first+cases; seed++ {
		t := drawTrial(seed)
		f := files{ownFile, save("authorities", t.authorities), save("revocations", t.revocations)}
		theirs, ours := verdictOfGo(t, f), verdictOfMetaStore(judge, t, f)
		weRefuse := strings.HasPrefix(ours, "refused ")
		switch {
		case weRefuse && strings.HasPrefix(theirs, "refused "):
			refused++
		case ours == theirs:
			accepted++
		case weRefuse && t.isStricter:
			stricter++
		default:
			different++
			fmt.Printf("seed %d\n  Go: %q\n  MetaStore: %q\n  %s\n", seed, theirs, ours, strings.Join(t.traits, ", "))
		}
	}
	fmt.Printf("%d accepted by both, %d refused by both, %d refused only by MetaStore as documented, %d different\n",
		accepted, refused, stricter, different)
	// Equal verdicts prove little if nearly all are alike.
	if different > 0 || min(accepted, refused) < cases/5 {
		return 1
	}
	return 0
}

func main() {
	first := flag.Uint64("from", 1, "the first seed")
	cases := flag.Uint64("cases", 2500, "the number of seeds")
	flag.Parse()
	os.Exit(compare(flag.Arg(0), *first, *cases))
}
