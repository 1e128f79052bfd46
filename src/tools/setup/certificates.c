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

/* Frees the chain. */
static const char *take_chain(struct arena *arena, STACK_OF(X509) * chain) {
    BIO *out = BIO_new(BIO_s_mem());
    bool is_fine = out != NULL;
    for (int i = 0; i < sk_X509_num(chain) && is_fine; i++) {
        is_fine = PEM_write_bio_X509(out, sk_X509_value(chain, i)) == 1;
    }
    free_chain(chain);
    return take_text(arena, out, is_fine);
}

const char *certificates_public_part(struct arena *arena, const char *pem) {
    return take_chain(arena, read_chain(pem));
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

/* Appends the root that has signed the chain, if this machine trusts it and `authorities` lack
 * it. */
static void add_system_root(STACK_OF(X509) * authorities, STACK_OF(X509) * chain) {
    X509_STORE *system = X509_STORE_new();
    X509_STORE_CTX *trial = X509_STORE_CTX_new();
    STACK_OF(X509) *helpers = sk_X509_dup(authorities);
    bool is_ready = system != NULL && trial != NULL && helpers != NULL && sk_X509_num(chain) > 0;
    for (int i = 0; is_ready && i < sk_X509_num(chain); i++) {
        is_ready = sk_X509_push(helpers, sk_X509_value(chain, i)) > 0;
    }
    if (is_ready && X509_STORE_set_default_paths(system) == 1 &&
        X509_STORE_CTX_init(trial, system, sk_X509_value(chain, 0), helpers) == 1 &&
        X509_verify_cert(trial) == 1) {
        STACK_OF(X509) *path = X509_STORE_CTX_get0_chain(trial);
        X509 *root = sk_X509_value(path, sk_X509_num(path) - 1);
        bool is_new = true;
        for (int i = 0; i < sk_X509_num(authorities); i++) {
            is_new &= X509_cmp(root, sk_X509_value(authorities, i)) != 0;
        }
        if (is_new && sk_X509_push(authorities, root) > 0) {
            (void)X509_up_ref(root);
        }
    }
    X509_STORE_CTX_free(trial);
    sk_X509_free(helpers);
    X509_STORE_free(system);
}

const char *certificates_authorities(struct arena *arena, const char *given, const char *pem) {
    STACK_OF(X509) *authorities = read_chain(given);
    STACK_OF(X509) *chain = read_chain(pem);
    for (int i = sk_X509_num(authorities); i-- > 0;) {
        X509 *one = sk_X509_value(authorities, i);
        if (X509_check_ca(one) == 0 && (X509_get_extension_flags(one) & EXFLAG_SS) == 0) {
            X509_free(sk_X509_delete(authorities, i));
        }
    }
    if (authorities != NULL) {
        add_system_root(authorities, chain);
    }
    free_chain(chain);
    return take_chain(arena, authorities);
}

/* One verification of a server's chain. */
struct trial {
    STACK_OF(X509) * chain, *trusted;
    const char *host;
    int error, depth; /* the result: X509_V_OK, or what is wrong how far above the server's own */
};

static void verify(struct trial *trial, unsigned long flags) {
    enum { BITS_112 = 2 }; /* no SHA-1, and no RSA below 2,048 bits */
    X509_STORE_CTX *context = X509_STORE_CTX_new();
    trial->error = X509_V_ERR_OUT_OF_MEM;
    if (context != NULL &&
        X509_STORE_CTX_init(context, NULL, sk_X509_value(trial->chain, 0), trial->chain) == 1 &&
        X509_STORE_CTX_set_default(context, "ssl_server") == 1) {
        X509_VERIFY_PARAM *wanted = X509_STORE_CTX_get0_param(context);
        X509_STORE_CTX_set0_trusted_stack(context, trial->trusted);
        X509_STORE_CTX_set_flags(context, flags);
        X509_VERIFY_PARAM_set_auth_level(wanted, BITS_112);
        X509_VERIFY_PARAM_set_hostflags(wanted, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT |
                                                    X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
        if ((is_address(trial->host) ? X509_VERIFY_PARAM_set1_ip_asc(wanted, trial->host)
                                     : X509_VERIFY_PARAM_set1_host(wanted, trial->host, 0)) == 1) {
            const bool is_valid = X509_verify_cert(context) == 1;
            const int error = X509_STORE_CTX_get_error(context);
            trial->error = is_valid             ? X509_V_OK
                           : error != X509_V_OK ? error
                                                : X509_V_ERR_UNSPECIFIED;
            trial->depth = X509_STORE_CTX_get_error_depth(context);
        }
    }
    X509_STORE_CTX_free(context);
}

static const char *explain(int error) {
    switch (error) {
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
        return "its issuer is not the cluster's authority, or an intermediate certificate is "
               "missing. Of a public issuer's files, give fullchain.pem";
    case X509_V_ERR_CA_CERT_MISSING_KEY_USAGE:
        return "its authority has no keyUsage. Make that with openssl req -x509 -addext "
               "keyUsage=critical,keyCertSign,cRLSign";
    default:
        return X509_verify_cert_error_string(error);
    }
}

/* A root is looked for first, since a check that ends at an intermediate would miss its flaws. */
static struct certificates_verdict judge(struct trial *trial) {
    struct certificates_verdict verdict = {0};
    if (X509_get_ext_by_NID(sk_X509_value(trial->chain, 0), NID_subject_alt_name, -1) < 0) {
        verdict.flaw = "it has no subjectAltName, and clients such as Go's ignore the common name";
        return verdict;
    }
    verify(trial, 0);
    verdict.lacks_root = trial->error == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT;
    const unsigned long flags = verdict.lacks_root ? X509_V_FLAG_PARTIAL_CHAIN : 0;
    verify(trial, flags);
    if (trial->error == X509_V_OK) {
        verify(trial, flags | X509_V_FLAG_X509_STRICT);
        verdict.is_of_strict_clients = trial->error != X509_V_OK;
        verdict.is_of_authority = trial->depth > 0;
    }
    verdict.flaw = trial->error == X509_V_OK ? NULL : explain(trial->error);
    return verdict;
}

struct certificates_verdict certificates_judge(const char *pem, const char *authorities,
                                               const char *host) {
    struct trial trial = {
        .chain = read_chain(pem), .trusted = read_chain(authorities), .host = host};
    const struct certificates_verdict verdict =
        sk_X509_num(trial.chain) > 0
            ? judge(&trial)
            : (struct certificates_verdict){.flaw = "there is no certificate in it (PEM)"};
    free_chain(trial.chain);
    free_chain(trial.trusted);
    return verdict;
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
