using System.Collections.Immutable;
using System.Formats.Asn1;
using System.Numerics;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Quorate.Node.Tls;

/// <summary>
/// A certificate revocation list (CRL; RFC 5280, section 5). As in etcd, the list's own signature and dates are not
/// checked, because anyone who can write this file could also replace the trusted certificates.
/// </summary>
internal sealed class RevocationList
{
    private static readonly Asn1Tag ExtensionsTag = new(TagClass.ContextSpecific, 0);

    private readonly ImmutableHashSet<(string Issuer, BigInteger Serial)> _revoked;

    private RevocationList(ImmutableHashSet<(string, BigInteger)> revoked) => _revoked = revoked;

    /// <summary>Parses one list in DER, or any number of lists in PEM.</summary>
    /// <exception cref="TlsFileException">The file is not a revocation list.</exception>
    public static RevocationList Parse(string path, byte[] bytes)
    {
        ImmutableHashSet<(string, BigInteger)>.Builder revoked = ImmutableHashSet.CreateBuilder<(string, BigInteger)>();
        try
        {
            string text = Encoding.Latin1.GetString(bytes);
            bool isPem = text.Contains("-----BEGIN X509 CRL-----", StringComparison.Ordinal);
            if (!isPem) { ReadList(bytes, revoked); }
            for (ReadOnlySpan<char> rest = text; isPem && PemEncoding.TryFind(rest, out PemFields fields); rest = rest[fields.Location.End..])
            {
                if (rest[fields.Label] is "X509 CRL") { ReadList(Convert.FromBase64String(rest[fields.Base64Data].ToString()), revoked); }
            }
        }
        catch (Exception e) when (e is AsnContentException or FormatException)
        {
            throw new TlsFileException(TlsFile.Revocation, path, $"is not a certificate revocation list: {e.Message}", e);
        }

        return new RevocationList(revoked.ToImmutable());
    }

    /// <summary>True if the certificate is on the list of its issuer.</summary>
    public bool IsRevoked(X509Certificate2 certificate) => _revoked.Contains(EntryOf(certificate));

    /// <summary>True if any certificate of the chain is revoked.</summary>
    public bool IsAnyRevoked(RemoteChain chain) => _revoked.Overlaps(chain.Entries);

    /// <summary>Returns the issuer and the serial number, which identify a certificate in a revocation list.</summary>
    public static (string Issuer, BigInteger Serial) EntryOf(X509Certificate2 certificate) => (
        Convert.ToHexString(certificate.IssuerName.RawData),
        new BigInteger(certificate.SerialNumberBytes.Span, isUnsigned: false, isBigEndian: true));

    // A CertificateList is SEQUENCE { tbsCertList, algorithm, signature }. Only tbsCertList is read.
    private static void ReadList(byte[] der, ImmutableHashSet<(string, BigInteger)>.Builder revoked)
    {
        AsnReader list = new AsnReader(der, AsnEncodingRules.DER).ReadSequence().ReadSequence();
        if (list.PeekTag().HasSameClassAndValue(Asn1Tag.Integer)) { list.ReadInteger(); } // The version.
        list.ReadSequence(); // The signature's algorithm.
        string issuer = Convert.ToHexString(list.ReadEncodedValue().Span);
        ReadTime(list); // thisUpdate.
        while (list.HasData && IsTime(list)) { ReadTime(list); } // nextUpdate, which is optional.
        if (!list.HasData || list.PeekTag().HasSameClassAndValue(ExtensionsTag)) { return; }
        for (AsnReader entries = list.ReadSequence(); entries.HasData;)
        {
            revoked.Add((issuer, entries.ReadSequence().ReadInteger()));
        }
    }

    private static bool IsTime(AsnReader reader) =>
        reader.PeekTag().HasSameClassAndValue(Asn1Tag.UtcTime) || reader.PeekTag().HasSameClassAndValue(Asn1Tag.GeneralizedTime);

    private static void ReadTime(AsnReader reader)
    {
        if (reader.PeekTag().HasSameClassAndValue(Asn1Tag.UtcTime)) { reader.ReadUtcTime(); }
        else { reader.ReadGeneralizedTime(); }
    }
}
