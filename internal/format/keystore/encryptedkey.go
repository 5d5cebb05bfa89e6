package keystore

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/des"
	"crypto/pbkdf2"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/binary"
	"errors"
	"hash"
	"math/big"
	"slices"
	"unicode/utf16"
)

// An encrypted key is PKCS #8. Two schemes are in use: PBES2 (RFC 8018), which is OpenSSL's default, and PBE-SHA1-3DES
// (RFC 7292), which guides for Kafka recommend. The standard library has neither.

const (
	oidPBES2         = "1.2.840.113549.1.5.13"
	oidPBKDF2        = "1.2.840.113549.1.5.12"
	oidSHA1TripleDES = "1.2.840.113549.1.12.1.3"
)

// maxIterations limits the time that deriving a key takes. OpenSSL's default is 2048.
const maxIterations = 2_000_000

var errUnknownEncryption = errors.New("the encryption of the private key is not supported; " +
	"convert the key with: openssl pkcs8 -topk8 -v2 aes256")

// pbkdf2Hashes has the hash functions by the object id of their HMAC.
var pbkdf2Hashes = map[string]func() hash.Hash{
	"":                    sha1.New, // the default
	"1.2.840.113549.2.7":  sha1.New,
	"1.2.840.113549.2.9":  sha256.New,
	"1.2.840.113549.2.10": sha512.New384,
	"1.2.840.113549.2.11": sha512.New,
}

// pbes2Ciphers has the ciphers in CBC mode by their object id.
var pbes2Ciphers = map[string]struct {
	keySize  int
	newBlock func(key []byte) (cipher.Block, error)
}{
	"2.16.840.1.101.3.4.1.2":  {16, aes.NewCipher},
	"2.16.840.1.101.3.4.1.22": {24, aes.NewCipher},
	"2.16.840.1.101.3.4.1.42": {32, aes.NewCipher},
	"1.2.840.113549.3.7":      {24, des.NewTripleDESCipher},
}

// derivation says how a key is derived from a password. Only PBES2 has the optional fields.
type derivation struct {
	Salt       []byte
	Iterations int
	KeySize    int                      `asn1:"optional"`
	HMAC       pkix.AlgorithmIdentifier `asn1:"optional"`
}

func parseDerivation(encoded []byte) (d derivation, ok bool) {
	_, err := asn1.Unmarshal(encoded, &d)
	return d, err == nil && 0 < d.Iterations && d.Iterations <= maxIterations
}

// decryptKey returns the plain form of an encrypted private key.
func decryptKey(encoded []byte, password string) ([]byte, error) {
	var encrypted struct {
		Scheme pkix.AlgorithmIdentifier
		Key    []byte
	}
	if _, err := asn1.Unmarshal(encoded, &encrypted); err != nil {
		return nil, errDamagedStore
	}

	newCipher := newPBES2Cipher
	switch encrypted.Scheme.Algorithm.String() {
	case oidPBES2:
	case oidSHA1TripleDES:
		newCipher = newPKCS12Cipher
	default:
		return nil, errUnknownEncryption
	}
	block, iv, err := newCipher(encrypted.Scheme.Parameters.FullBytes, password)
	if err != nil {
		return nil, err
	}

	key := encrypted.Key
	if len(iv) != block.BlockSize() || len(key) == 0 || len(key)%block.BlockSize() != 0 {
		return nil, errDamagedStore
	}
	cipher.NewCBCDecrypter(block, iv).CryptBlocks(key, key)

	padding := int(key[len(key)-1])
	key = key[:max(len(key)-padding, 0)]
	if _, err := x509.ParsePKCS8PrivateKey(key); err != nil {
		return nil, ErrKeyPassword
	}
	return key, nil
}

func newPBES2Cipher(parameters []byte, password string) (_ cipher.Block, iv []byte, err error) {
	var scheme struct{ Derivation, Cipher pkix.AlgorithmIdentifier }
	if _, err := asn1.Unmarshal(parameters, &scheme); err != nil {
		return nil, nil, errDamagedStore
	}

	d, ok := parseDerivation(scheme.Derivation.Parameters.FullBytes)
	newHash := pbkdf2Hashes[d.HMAC.Algorithm.String()]
	c, isKnown := pbes2Ciphers[scheme.Cipher.Algorithm.String()]
	if !ok || scheme.Derivation.Algorithm.String() != oidPBKDF2 || newHash == nil || !isKnown {
		return nil, nil, errUnknownEncryption
	}

	key, err := pbkdf2.Key(newHash, password, d.Salt, d.Iterations, c.keySize)
	if err != nil {
		return nil, nil, err
	}
	block, err := c.newBlock(key)
	return block, scheme.Cipher.Parameters.Bytes, err
}

func newPKCS12Cipher(parameters []byte, password string) (_ cipher.Block, iv []byte, err error) {
	const keyID, ivID, keySize = 1, 2, 24

	d, ok := parseDerivation(parameters)
	if !ok {
		return nil, nil, errUnknownEncryption
	}
	block, err := des.NewTripleDESCipher(d.derivePKCS12(password, keyID, keySize))
	return block, d.derivePKCS12(password, ivID, des.BlockSize), err
}

// derivePKCS12 derives bytes from a password as appendix B.2 of RFC 7292 says. id tells what they are for.
func (d derivation) derivePKCS12(password string, id byte, size int) []byte {
	var wide []byte
	for _, unit := range utf16.Encode([]rune(password + "\x00")) {
		wide = binary.BigEndian.AppendUint16(wide, unit)
	}
	input := slices.Concat(fillBlocks(d.Salt), fillBlocks(wide))

	var out []byte
	for len(out) < size {
		sum := sha1.Sum(slices.Concat(fillBlocks([]byte{id}), input))
		for range d.Iterations - 1 {
			sum = sha1.Sum(sum[:])
		}
		out = append(out, sum[:]...)

		step := new(big.Int).SetBytes(fillBlocks(sum[:]))
		step.Add(step, big.NewInt(1))
		for block := range slices.Chunk(input, sha1.BlockSize) {
			n := new(big.Int).SetBytes(block)
			n.Add(n, step).SetBit(n, 8*sha1.BlockSize, 0).FillBytes(block) // the carry is dropped
		}
	}
	return out[:size]
}

// fillBlocks repeats bytes up to the end of a block of SHA-1.
func fillBlocks(b []byte) []byte {
	blocks := (len(b) + sha1.BlockSize - 1) / sha1.BlockSize
	filled := make([]byte, blocks*sha1.BlockSize)
	for i := range filled {
		filled[i] = b[i%len(b)]
	}
	return filled
}
