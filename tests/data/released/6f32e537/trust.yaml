# Written by `custos export`; `custos apply` makes a coordinator have it. See
# docs/authority/changes.md.
custos: 1
trust_authority_clusters:
  demo:
    nodes:
      n1:
        url: "https://127.0.0.1:26495"
        certificate: |
          -----BEGIN CERTIFICATE-----
          MIIBpjCCAUygAwIBAgIQeVJvD3iLGihho3vLMU1oDjAKBggqhkjOPQQDAjAyMQ8w
          DQYDVQQKDAZDdXN0b3MxHzAdBgNVBAMMFkN1c3RvcyBjbHVzdGVyIGRlbW8gQ0Ew
          IBcNNzAwMTAxMDAwMDAwWhgPOTk5OTEyMzEyMzU5NTlaMDIxDzANBgNVBAoMBkN1
          c3RvczEfMB0GA1UEAwwWQ3VzdG9zIGNsdXN0ZXIgZGVtbyBDQTBZMBMGByqGSM49
          AgEGCCqGSM49AwEHA0IABOknVKwc58Bex3o+s7gCkU7WzDdpe3dB+LF0+9TmPebN
          /y/3A5I64lx3tOLjPJ31GSEDFqrHzexPTzin+dfxPTWjQjBAMA8GA1UdEwEB/wQF
          MAMBAf8wDgYDVR0PAQH/BAQDAgEGMB0GA1UdDgQWBBT3KZghiNeklW8R2r8m1GqG
          kM2RiTAKBggqhkjOPQQDAgNIADBFAiB9EvcdWNY0i6IhiidxvdefWZi3+SDy7jK1
          D7VUQ3BgGQIhANhSt5F5eik6DiIGcBkaTgpYPcW9OMj1TNRD+jjRJdAS
          -----END CERTIFICATE-----
    denials:
      flawed:
        model: flawed
        reason: "known flaw"
    tpm_cas:
      tpm-maker:
        certificates:
          - |
            -----BEGIN CERTIFICATE-----
            MIIEEDCCAnigAwIBAgIUYRaXdHRxMElKebelosgUgshOPoEwDQYJKoZIhvcNAQEL
            BQAwHzEdMBsGA1UEAxMUc3d0cG0tbG9jYWxjYS1yb290Y2EwIBcNMjcwMTA4MTgw
            NzAxWhgPOTk5OTEyMzEyMzU5NTlaMB8xHTAbBgNVBAMTFHN3dHBtLWxvY2FsY2Et
            cm9vdGNhMIIBojANBgkqhkiG9w0BAQEFAAOCAY8AMIIBigKCAYEAuvKf5Qhc8cvB
            9xSbAPWk6sUsebHuEZF2Pbh1Yn3FP0dbRljU1GEdoczNN14IRz55dYaFNPKRTRPT
            IuW0lS/LOWwFsoa2mRxZIRpLyOYYzDaUrJ6SRfSHJqy5iqZsFuVIVwwMF8O+Tyda
            jmIR9uQxt4yYRPBm/rwGBn5gjavpka7AIJNdkUwanNbaTUZNRoEyAgHnIClGCxRc
            QyFl3WPHMJkNJTPxOUDsNuViGJWsKauCK/Z/gOq5gXWBagrwlEXhUwfnMpL/27oU
            XaQTf0ScJv+yNGd0JE3ZyEW5T2qDNwyp2deUdvRhJ8/mEcapv00Pz7NlqNhZiWkY
            R8iy1GwLJZwRy8GNXq3H0AwL6d153uqbW/B2iqTyJIxz427cpvy1agj5eeMFSoTX
            jAy1KeSbjYM8GMqxrySYnughx6GkhngI8GX8EIJkmqHrdloRnkW1Lf3GfObuKBms
            0x03Al07z52j3RsESQRmsF10nMBlfsJEN0qrcniqK3G5eeZY8p3fAgMBAAGjQjBA
            MA8GA1UdEwEB/wQFMAMBAf8wDgYDVR0PAQH/BAQDAgIEMB0GA1UdDgQWBBRfegsC
            G5T/IKfelxrW2MIyTC3gzjANBgkqhkiG9w0BAQsFAAOCAYEADUR6kA5EW5nHIjyz
            yKvCq2bDQNV1NOf5Ekw3EOXdM3bkpc/RKSeNm4BL14RlIy8zmjrFRWZGTIe+ATAK
            JxXsLOe4+tc07gINbgWpI9YtSBKBs8UDuMPNOzJMYMvYa3bsys5V7whXVfzWuESD
            +E730/Tr9YOUHbsh49yN3aGfTlx8YiwlwihmZXw3N3XEq24WtduspIU5DH1GoHVE
            xF4fj/ObV3x1Wz9oPSDg2LaYptcHmo8QQDATQnCoUmD9aSEb7eXyTjvgSASQ5T5J
            3g2mqZSVxXrFnc6sIE3EM893eizL4Z4CE4YEYR099e5QwxlG6r1LavnZPa26D4CZ
            LdNd7bouEEE7P3M07H2KK+DuPgyYmSqxkjUgjyUDPi0bm1oc+i+GqC8it15FuZij
            6yduxbIA4DnZCaYp3yPjQe0CHeSYkfpNPRgzQ8i5OfuLJ9Pfm0YTbopE7Dx9N6Hw
            bhmGjdt7P+h+eY71ndXoRA+2t8YsFGmSn8TEHOGQFxhnbhkV
            -----END CERTIFICATE-----
          - |
            -----BEGIN CERTIFICATE-----
            MIIEKjCCApKgAwIBAgIUDGp3pvhRI2YqlcAJnok31Jzz3zAwDQYJKoZIhvcNAQEL
            BQAwHzEdMBsGA1UEAxMUc3d0cG0tbG9jYWxjYS1yb290Y2EwIBcNMjcwMTA4MTgw
            NzAyWhgPOTk5OTEyMzEyMzU5NTlaMBgxFjAUBgNVBAMTDXN3dHBtLWxvY2FsY2Ew
            ggGiMA0GCSqGSIb3DQEBAQUAA4IBjwAwggGKAoIBgQCVPaz3C/LdrseDJoA3eG4d
            3uZCM6YTmP6/R3bSGILa2xB+PXrg1WZmAELoW5Yi5c5GbHtkkZoTJS80wcWcZbG6
            kR2jI5Id+Gi68ojb8dtHzr9KbhNEhyYrc1G4r4EybTlQC9kUSFsV7ArIa6D0uXMF
            qDOh81YTcLnIVODLQW5OYC9Dm2ZEXIRsw2eHoAlpuX2FWpWiMWtEodHj8Vb6QhfO
            d13O12BJKGiwKk3MPEiCctWrC9nCtSuF+vNlQbf+H4sQMUEOy4K9dS20n+25quPO
            7Aa/zIWR3MX0jKxnwISt1lxf33dlG7KjTVALCLjBxe9jI6w9C1R13SF+60HZnSkO
            usNlQ7DO3O+Ql2zI0kHhiMHJrlwgvIyaqV5FVZ8m7OO8E33r+pRoW6HGlpWYj/ya
            bWMVJoaqemFRqfmoEdt3Yquh0KdZbekYxEQ8pOv+RqOQCZ4HbDoDHbOcN6mejOeG
            q4xVTdaVDOlQ074eKKXbDgZdTdJ0lgvicJb05DfQdNcCAwEAAaNjMGEwDwYDVR0T
            AQH/BAUwAwEB/zAOBgNVHQ8BAf8EBAMCAgQwHQYDVR0OBBYEFD8xLrXchHHtVix/
            PxAbS2mtLqe/MB8GA1UdIwQYMBaAFF96CwIblP8gp96XGtbYwjJMLeDOMA0GCSqG
            SIb3DQEBCwUAA4IBgQCT0l+CLDONZDRNLYRANccZVfJbvevum5l0zG4N/xaek+6E
            TcI5nqtr8iBfGX3W5JHNQmy8aDfRz4jcFDnveJkZn2C+O1fEgePb9qulJooTpKYO
            KQvFxmBCSgN6Zc1wc/uoyfgY/kUGwqEYJWU/ntznUDAR1BlM/VqOxXTsD0sjcfh8
            MCyl2icnku+Wd/AKh9sfgqGNMrY0CW6UcmO86GL5nDsY7FSDve6ZVDbTs6LrkMmW
            yq/rLk9LZPAZiHJwxJb0CJBYcqF90Ypoi3XniUCp+hrK9rYnTghKYwZPSzm7/5zT
            547onaN/xf5mZgspWcu0uiPn/+I/FVRf4Kjkwc9JKSDmdY34RY/EneKKaZmNSlEx
            RIX0/9fMuUW6yriUi7W/8KGFv8w33QsUeNF4hAjNIAT5tjFM3QQovQg6tL3JhwnL
            2Xng2Dyir/rb1fHNFLz8rEITGk6+pvrM204ahEW4H2E1QvUvdIHosRGxU0+gStkS
            JTEUYN8rtYPXF3uLHYE=
            -----END CERTIFICATE-----
    endorsement_keys: {}
    settings:
      ak_certificate_life_s: 2592000
      allow_sha1: false
      challenge_life_s: 60
      event_log_bytes_max: 2097152
      events_max: 16384
      evidence_bytes_max: 4194304
      require_certificate_validation: true
      require_endorsement_keys: false
      token_life_s: 7200
    base_images:
      web:
        file: trust.images/demo/web.json
    host_groups:
      web:
        hosts:
          - "host-*"
    key_providers:
      lab:
        type: native
        access:
          host_groups:
            - web
          hosts: []
          images: []
        owners:
          new_keys: host
          unowned: refuse
    consumer_principals: {}
services:
  attestation:
    "127.0.0.1:26495":
      trusted_ca:
        - |
          -----BEGIN CERTIFICATE-----
          MIIBpjCCAUygAwIBAgIQeVJvD3iLGihho3vLMU1oDjAKBggqhkjOPQQDAjAyMQ8w
          DQYDVQQKDAZDdXN0b3MxHzAdBgNVBAMMFkN1c3RvcyBjbHVzdGVyIGRlbW8gQ0Ew
          IBcNNzAwMTAxMDAwMDAwWhgPOTk5OTEyMzEyMzU5NTlaMDIxDzANBgNVBAoMBkN1
          c3RvczEfMB0GA1UEAwwWQ3VzdG9zIGNsdXN0ZXIgZGVtbyBDQTBZMBMGByqGSM49
          AgEGCCqGSM49AwEHA0IABOknVKwc58Bex3o+s7gCkU7WzDdpe3dB+LF0+9TmPebN
          /y/3A5I64lx3tOLjPJ31GSEDFqrHzexPTzin+dfxPTWjQjBAMA8GA1UdEwEB/wQF
          MAMBAf8wDgYDVR0PAQH/BAQDAgEGMB0GA1UdDgQWBBT3KZghiNeklW8R2r8m1GqG
          kM2RiTAKBggqhkjOPQQDAgNIADBFAiB9EvcdWNY0i6IhiidxvdefWZi3+SDy7jK1
          D7VUQ3BgGQIhANhSt5F5eik6DiIGcBkaTgpYPcW9OMj1TNRD+jjRJdAS
          -----END CERTIFICATE-----
      group: custos
      trust_authority_cluster: demo
  kms:
    "127.0.0.1:26495":
      trusted_ca:
        - |
          -----BEGIN CERTIFICATE-----
          MIIBpjCCAUygAwIBAgIQeVJvD3iLGihho3vLMU1oDjAKBggqhkjOPQQDAjAyMQ8w
          DQYDVQQKDAZDdXN0b3MxHzAdBgNVBAMMFkN1c3RvcyBjbHVzdGVyIGRlbW8gQ0Ew
          IBcNNzAwMTAxMDAwMDAwWhgPOTk5OTEyMzEyMzU5NTlaMDIxDzANBgNVBAoMBkN1
          c3RvczEfMB0GA1UEAwwWQ3VzdG9zIGNsdXN0ZXIgZGVtbyBDQTBZMBMGByqGSM49
          AgEGCCqGSM49AwEHA0IABOknVKwc58Bex3o+s7gCkU7WzDdpe3dB+LF0+9TmPebN
          /y/3A5I64lx3tOLjPJ31GSEDFqrHzexPTzin+dfxPTWjQjBAMA8GA1UdEwEB/wQF
          MAMBAf8wDgYDVR0PAQH/BAQDAgEGMB0GA1UdDgQWBBT3KZghiNeklW8R2r8m1GqG
          kM2RiTAKBggqhkjOPQQDAgNIADBFAiB9EvcdWNY0i6IhiidxvdefWZi3+SDy7jK1
          D7VUQ3BgGQIhANhSt5F5eik6DiIGcBkaTgpYPcW9OMj1TNRD+jjRJdAS
          -----END CERTIFICATE-----
      group: custos
      trust_authority_cluster: demo
trusted_clusters:
  fleet:
    services:
      attestation:
        - "127.0.0.1:26495"
      kms:
        - "127.0.0.1:26495"
    hosts:
      host-a:
        url: "https://127.0.0.1:17947"
        certificate: |
          -----BEGIN CERTIFICATE-----
          MIIByzCCAXGgAwIBAgIQWAMatDnHqjbYyPwMmbPDwTAKBggqhkjOPQQDAjAzMSAw
          HgYDVQQKDBdDdXN0b3MgYTRiNDgyYzAxZTRmNDM1MDEPMA0GA1UEAwwGaG9zdC1h
          MCAXDTcwMDEwMTAwMDAwMFoYDzk5OTkxMjMxMjM1OTU5WjAzMSAwHgYDVQQKDBdD
          dXN0b3MgYTRiNDgyYzAxZTRmNDM1MDEPMA0GA1UEAwwGaG9zdC1hMFkwEwYHKoZI
          zj0CAQYIKoZIzj0DAQcDQgAE+nja9lzPBl1IM6yr81QCntZzNq5ThQ3m9NZtUskN
          ZmvtX2scLLJ7pmXLvEonOb9OXBxY5uM3/9M7tstmPfz5G6NlMGMwDAYDVR0TAQH/
          BAIwADAOBgNVHQ8BAf8EBAMCB4AwHQYDVR0OBBYEFIhkI6QBKIkdlXl6pzVshsMf
          2x6DMBMGA1UdJQQMMAoGCCsGAQUFBwMBMA8GA1UdEQQIMAaHBH8AAAEwCgYIKoZI
          zj0EAwIDSAAwRQIgbpGNV2l0NIFhqwhJQ3ftIa/aFKx6Sj52b5yImJYxRCcCIQD0
          vUCn4osNfVxxB2wadDZqjzrYlE50ppSEMmXI2WbZbw==
          -----END CERTIFICATE-----

# The rest is for review. `custos apply` does not change it.
# Approved boots in demo: none
# Quarantines in demo: none
# Revoked keys in demo: none
# Administrators:
#   admin: administrator
#   coordinator: administrator
# Users:
#   alice: TrustedAdmin
# Roles:
#   Auditor: Custos.ReadAudit
#   Auditor: Custos.ReadInventory
#   Auditor: Custos.ReadUsers
#   Auditor: Host.Tpm.Read
#   Auditor: TrustedAdmin.ReadAttestingSSO
#   Auditor: TrustedAdmin.ReadKMSTrust
#   Auditor: TrustedAdmin.ReadStsInfo
#   Auditor: TrustedAdmin.ReadTrustedHosts
#   Auditor: TrustedAdmin.RetrieveHostMetadata
#   Auditor: TrustedAdmin.RetrieveTPMHostCertificates
#   Custos:Operator: Custos.ApproveHosts
#   Custos:Operator: Custos.ReadAudit
#   Custos:Operator: Custos.ReadInventory
#   Custos:Operator: Custos.ReadUsers
#   Custos:Operator: Host.Tpm.Read
#   Custos:Operator: TrustedAdmin.ReadAttestingSSO
#   Custos:Operator: TrustedAdmin.ReadKMSTrust
#   Custos:Operator: TrustedAdmin.ReadStsInfo
#   Custos:Operator: TrustedAdmin.ReadTrustedHosts
#   Custos:Operator: TrustedAdmin.RetrieveHostMetadata
#   Custos:Operator: TrustedAdmin.RetrieveTPMHostCertificates
#   NoTrustedAdmin: Custos.ManageInventory
#   NoTrustedAdmin: Custos.ReadInventory
#   NoTrustedAdmin: Host.Tpm.Read
#   NoTrustedAdmin: TrustedAdmin.ReadTrustedHosts
#   TrustedAdmin: Custos.ApproveHosts
#   TrustedAdmin: Custos.BackUp
#   TrustedAdmin: Custos.ManageInventory
#   TrustedAdmin: Custos.ManageUsers
#   TrustedAdmin: Custos.ReadAudit
#   TrustedAdmin: Custos.ReadInventory
#   TrustedAdmin: Custos.ReadUsers
#   TrustedAdmin: Host.Tpm.Read
#   TrustedAdmin: Host.Tpm.Unseal
#   TrustedAdmin: TrustedAdmin.ConfigureHostCertificates
#   TrustedAdmin: TrustedAdmin.ConfigureHostMetadata
#   TrustedAdmin: TrustedAdmin.ConfigureTokenConversionPolicy
#   TrustedAdmin: TrustedAdmin.ManageAttestingSSO
#   TrustedAdmin: TrustedAdmin.ManageKMSTrust
#   TrustedAdmin: TrustedAdmin.ManageTrustedHosts
#   TrustedAdmin: TrustedAdmin.ReadAttestingSSO
#   TrustedAdmin: TrustedAdmin.ReadKMSTrust
#   TrustedAdmin: TrustedAdmin.ReadStsInfo
#   TrustedAdmin: TrustedAdmin.ReadTrustedHosts
#   TrustedAdmin: TrustedAdmin.RetrieveHostMetadata
#   TrustedAdmin: TrustedAdmin.RetrieveTPMHostCertificates
