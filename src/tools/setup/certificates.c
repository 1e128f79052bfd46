/* Makes and checks X.509 certificates with OpenSSL. See certificates.h. */
#include "tools/setup/certificates.h"

#include <arpa/inet.h>
#include <openssl/ec.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdio.h>

#include "base/hash.h"

#define AUTHORITY_DAYS 3650
#define NODE_DAYS 730 /* Apple's clients refuse more than 825 */
#define EARLY_DAYS 1  /* clocks differ */
#define HOST_BYTES 256

struct extension {
    int id; /* 0 ends a list */
    const char *value;
};

/* ---- PEM ------------------------------------------------------------------------------------- */

static X509 *read_certificate(const char *pem) {
    BIO *in = BIO_new_mem_buf(pem, -1);
    X509 *certificate = in == NULL ? NULL : PEM_read_bio_X509(in, NULL, NULL, NULL);
    BIO_free(in);
    return certificate;
}

/* All certificates of the text, for free_chain. NULL: memory is out. */
static STACK_OF(X509) * read_chain(const char *pem) {
    BIO *in = BIO_new_mem_buf(pem, -1);
    STACK_OF(X509) *chain = in == NULL ? NULL : sk_X509_new_null();
    X509 *next = NULL;
    while (chain != NULL && (next = PEM_read_bio_X509(in, NULL, NULL, NULL)) != NULL) {
        if (sk_X509_push(chain, next) <= 0) {
            X509_free(next);
        }
    }
    BIO_free(in);
    return chain;
}

static void free_chain(STACK_OF(X509) * chain) {
    sk_X509_pop_free(chain, X509_free);
}

static EVP_PKEY *read_key(const char *pem) {
    char no_passphrase[] = "";
    BIO *in = BIO_new_mem_buf(pem, -1);
    EVP_PKEY *key = in == NULL ? NULL : PEM_read_bio_PrivateKey(in, NULL, NULL, no_passphrase);
    BIO_free(in);
    return key;
}

/* Frees `out`, and returns its text if that is complete. */
static const char *take_text(struct arena *arena, BIO *out, bool is_complete) {
    char *bytes = NULL;
    const long len = is_complete ? BIO_get_mem_data(out, &bytes) : 0;
    const char *text = len > 0 ? (const char *)arena_copy(arena, bytes, (size_t)len) : NULL;
    BIO_free(out);
    return text;
}

const char *certificates_public_part(struct arena *arena, const char *pem) {
    STACK_OF(X509) *chain = read_chain(pem);
    BIO *out = BIO_new(BIO_s_mem());
    bool is_fine = out != NULL;
    for (int i = 0; i < sk_X509_num(chain) && is_fine; i++) {
        is_fine = PEM_write_bio_X509(out, sk_X509_value(chain, i)) == 1;
    }
    free_chain(chain);
    return take_text(arena, out, is_fine);
}

/* ---- making ---------------------------------------------------------------------------------- */

static EVP_PKEY *make_key(void) {
    EVP_PKEY *key = NULL;
    EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_id(EVP_PKEY_EC, NULL);
    if (context != NULL && EVP_PKEY_keygen_init(context) > 0 &&
        EVP_PKEY_CTX_set_ec_paramgen_curve_nid(context, NID_X9_62_prime256v1) > 0) {
        (void)EVP_PKEY_keygen(context, &key);
    }
    EVP_PKEY_CTX_free(context);
    return key;
}

/* The name ends with the serial number, so that the authorities of two clusters differ in it. */
static bool describe(X509 *certificate, const char *role, int days) {
    char name[64];
    uint64_t serial = 0;
    hash_random_bytes(&serial, sizeof serial);
    serial |= 1;
    (void)snprintf(name, sizeof name, "Redynamo %s %016llx", role, (unsigned long long)serial);
    return X509_set_version(certificate, 2) == 1 &&
           ASN1_INTEGER_set_uint64(X509_get_serialNumber(certificate), serial) == 1 &&
           X509_time_adj_ex(X509_getm_notBefore(certificate), -EARLY_DAYS, 0, NULL) != NULL &&
           X509_time_adj_ex(X509_getm_notAfter(certificate), days, 0, NULL) != NULL &&
           X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate), "CN", MBSTRING_ASC,
                                      (const unsigned char *)name, -1, -1, 0) == 1;
}

static bool extend(X509 *certificate, X509 *issuer, const struct extension *extensions) {
    X509V3_CTX context = {0};
    bool is_fine = true;
    X509V3_set_ctx(&context, issuer, certificate, NULL, NULL, 0);
    for (const struct extension *at = extensions; at->id != 0 && is_fine; at++) {
        X509_EXTENSION *extension = X509V3_EXT_nconf_nid(NULL, &context, at->id, at->value);
        is_fine = extension != NULL && X509_add_ext(certificate, extension, -1) == 1;
        X509_EXTENSION_free(extension);
    }
    return is_fine;
}

/* Without an issuer it is an authority, which signs itself. */
static const char *make(struct arena *arena, X509 *issuer, EVP_PKEY *issuer_key,
                        const struct extension *extensions) {
    const bool is_root = issuer == NULL;
    EVP_PKEY *key = make_key();
    X509 *made = X509_new();
    X509 *signer = is_root ? made : issuer;
    BIO *out = BIO_new(BIO_s_mem());
    const bool is_fine =
        key != NULL && made != NULL && out != NULL &&
        describe(made, is_root ? "authority" : "node", is_root ? AUTHORITY_DAYS : NODE_DAYS) &&
        X509_set_pubkey(made, key) == 1 &&
        X509_set_issuer_name(made, X509_get_subject_name(signer)) == 1 &&
        extend(made, signer, extensions) &&
        X509_sign(made, is_root ? key : issuer_key, EVP_sha256()) > 0 &&
        PEM_write_bio_X509(out, made) == 1 &&
        PEM_write_bio_PrivateKey(out, key, NULL, NULL, 0, NULL, NULL) == 1;
    X509_free(made);
    EVP_PKEY_free(key);
    return take_text(arena, out, is_fine);
}

const char *certificates_make_authority(struct arena *arena) {
    const struct extension extensions[] = {{NID_basic_constraints, "critical,CA:TRUE,pathlen:0"},
                                           {NID_key_usage, "critical,keyCertSign,cRLSign"},
                                           {NID_subject_key_identifier, "hash"},
                                           {0}};
    return make(arena, NULL, NULL, extensions);
}

static bool is_address(const char *host) {
    struct in6_addr address;
    return inet_pton(AF_INET, host, &address) == 1 || inet_pton(AF_INET6, host, &address) == 1;
}

const char *certificates_issue(struct arena *arena, const char *authority, const char *host) {
    char names[HOST_BYTES + 64];
    (void)snprintf(names, sizeof names, "%s:%.*s,DNS:localhost,IP:127.0.0.1,IP:::1",
                   is_address(host) ? "IP" : "DNS", HOST_BYTES, host);
    const struct extension extensions[] = {{NID_basic_constraints, "critical,CA:FALSE"},
                                           {NID_key_usage, "critical,digitalSignature"},
                                           {NID_ext_key_usage, "serverAuth,clientAuth"},
                                           {NID_subject_key_identifier, "hash"},
                                           {NID_authority_key_identifier, "keyid:always"},
                                           {NID_subject_alt_name, names},
                                           {0}};
    X509 *issuer = read_certificate(authority);
    EVP_PKEY *key = read_key(authority);
    const bool can_sign = issuer != NULL && key != NULL && X509_check_private_key(issuer, key) == 1;
    const char *issued = can_sign ? make(arena, issuer, key, extensions) : NULL;
    X509_free(issuer);
    EVP_PKEY_free(key);
    return issued;
}

/* ---- checking -------------------------------------------------------------------------------- */

static int verify(X509_STORE_CTX *trial, STACK_OF(X509) * chain, STACK_OF(X509) * trusted,
                  const char *host) {
    if (trial == NULL || X509_STORE_CTX_init(trial, NULL, sk_X509_value(chain, 0), chain) != 1 ||
        X509_STORE_CTX_set_default(trial, "ssl_server") != 1) {
        return X509_V_ERR_OUT_OF_MEM;
    }
    X509_VERIFY_PARAM *wanted = X509_STORE_CTX_get0_param(trial);
    X509_STORE_CTX_set0_trusted_stack(trial, trusted);
    if ((is_address(host) ? X509_VERIFY_PARAM_set1_ip_asc(wanted, host)
                          : X509_VERIFY_PARAM_set1_host(wanted, host, 0)) != 1) {
        return X509_V_ERR_OUT_OF_MEM;
    }
    if (X509_verify_cert(trial) == 1) {
        return X509_V_OK;
    }
    const int verdict = X509_STORE_CTX_get_error(trial);
    return verdict != X509_V_OK ? verdict : X509_V_ERR_UNSPECIFIED;
}

const char *certificates_find_flaw(const char *pem, const char *authorities, const char *host) {
    STACK_OF(X509) *chain = read_chain(pem);
    STACK_OF(X509) *trusted = read_chain(authorities);
    X509_STORE_CTX *trial = X509_STORE_CTX_new();
    const char *flaw = "there is no certificate in it (PEM)";
    if (sk_X509_num(chain) > 0) {
        const int verdict = verify(trial, chain, trusted, host);
        flaw = verdict == X509_V_OK ? NULL : X509_verify_cert_error_string(verdict);
    }
    X509_STORE_CTX_free(trial);
    free_chain(chain);
    free_chain(trusted);
    return flaw;
}

bool certificates_end_earlier(const char *pem, const char *other) {
    X509 *first = read_certificate(pem);
    X509 *second = read_certificate(other);
    const bool is_earlier =
        first != NULL && second != NULL &&
        ASN1_TIME_compare(X509_get0_notAfter(first), X509_get0_notAfter(second)) == -1;
    X509_free(first);
    X509_free(second);
    return is_earlier;
}
