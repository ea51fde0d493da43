/** Self-signed certificates for TLS tests on loopback. Their keys are public, so never use them elsewhere. */

interface Certificate {
  readonly cert: string;
  readonly key: string;
}

/** The certificate and key for one.flotilla.test. */
export const certificateOfOne: Certificate = {
  cert: `-----BEGIN CERTIFICATE-----
MIIBoDCCAUagAwIBAgIUX42y6S4cIFOklmMPnbl1q7+njKowCgYIKoZIzj0EAwIw
HDEaMBgGA1UEAwwRb25lLmZsb3RpbGxhLnRlc3QwIBcNMjYxMTIxMTQyNTU5WhgP
MjEyNjEwMjgxNDI1NTlaMBwxGjAYBgNVBAMMEW9uZS5mbG90aWxsYS50ZXN0MFkw
EwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAEfyC9DwF71zxYIPBzIg1cQh3KVX9+SJRb
KEYfAulGxsgHdjNy9Wp8g9+rxD4Lth3u8NBjX0XqSVAWGqm0RCg/0KNkMGIwHQYD
VR0OBBYEFDGBP0U84dQWsXGli8ml1eaH/3PkMB8GA1UdIwQYMBaAFDGBP0U84dQW
sXGli8ml1eaH/3PkMA8GA1UdEwEB/wQFMAMBAf8wDwYDVR0RBAgwBocEfwAAATAK
BggqhkjOPQQDAgNIADBFAiEAjjUMKN7/4cqD2mHh0l5IDV/uIy4e/ZkDEXVvYU7D
dwsCIExcy3PJpTtP4lqW1/N41ohoyY9JfgtJ4m6u4uuusoC0
-----END CERTIFICATE-----
`,
  key: `-----BEGIN PRIVATE KEY-----
MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQgiIjxYgpaLqEQV81I
y3021lX1ZUCBet/bqxgHB3cTpuyhRANCAAR/IL0PAXvXPFgg8HMiDVxCHcpVf35I
lFsoRh8C6UbGyAd2M3L1anyD36vEPgu2He7w0GNfRepJUBYaqbREKD/Q
-----END PRIVATE KEY-----
`,
};

/** The certificate and key for two.flotilla.test. */
export const certificateOfTwo: Certificate = {
  cert: `-----BEGIN CERTIFICATE-----
MIIBoDCCAUagAwIBAgIUBVuZOE0YnUtAUleTMYU0ByRVJ/swCgYIKoZIzj0EAwIw
HDEaMBgGA1UEAwwRdHdvLmZsb3RpbGxhLnRlc3QwIBcNMjYxMTIxMTQyNTU5WhgP
MjEyNjEwMjgxNDI1NTlaMBwxGjAYBgNVBAMMEXR3by5mbG90aWxsYS50ZXN0MFkw
EwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAE9M26fDjl08z6ywuWrfIC68zZQ20MF59c
RsIrGnkJzSzdRGGR4BJ05BDDgmEPdbktnngSjOfrBY2JpKGrzMNxZaNkMGIwHQYD
VR0OBBYEFLhuXChEvD/VChIqzwI9XKwARIE6MB8GA1UdIwQYMBaAFLhuXChEvD/V
ChIqzwI9XKwARIE6MA8GA1UdEwEB/wQFMAMBAf8wDwYDVR0RBAgwBocEfwAAATAK
BggqhkjOPQQDAgNIADBFAiEA/PwyJ9RitFYsJ+5mRaBL38+8Usg7IEzeSMuBk5tE
tScCIDdpIqg0Qrgp/K4zDgLngqe+0hnhyXMq0ORHFyqR7F7e
-----END CERTIFICATE-----
`,
  key: `-----BEGIN PRIVATE KEY-----
MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQgVdn+U/KVDsJ5Lpxn
emMQsS5NC3d1Kvj1F9Ovkx8DpImhRANCAAT0zbp8OOXTzPrLC5at8gLrzNlDbQwX
n1xGwisaeQnNLN1EYZHgEnTkEMOCYQ91uS2eeBKM5+sFjYmkoavMw3Fl
-----END PRIVATE KEY-----
`,
};

/** The certificate and key for expired.flotilla.test. It expires before it starts, so it is invalid on every date. */
export const expiredCertificate: Certificate = {
  cert: `-----BEGIN CERTIFICATE-----
MIIBOjCB4QIUNbp52ehEOIAdhTs+YSmjy1cIfNQwCgYIKoZIzj0EAwIwIDEeMBwG
A1UEAwwVZXhwaXJlZC5mbG90aWxsYS50ZXN0MB4XDTI2MTIyNTIzNDAyNloXDTI2
MTIyNDIzNDAyNlowIDEeMBwGA1UEAwwVZXhwaXJlZC5mbG90aWxsYS50ZXN0MFkw
EwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAE9M26fDjl08z6ywuWrfIC68zZQ20MF59c
RsIrGnkJzSzdRGGR4BJ05BDDgmEPdbktnngSjOfrBY2JpKGrzMNxZTAKBggqhkjO
PQQDAgNIADBFAiEAl9L8zsyTF6CIqoyGMs8wqOXhoAJJMI9D3OaDXHMENh4CIAiX
T55sn6yk4nevURK3cprs+zAQn3xajlmLJ+RBOsvT
-----END CERTIFICATE-----
`,
  key: certificateOfTwo.key,
};
