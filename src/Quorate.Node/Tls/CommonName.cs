using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Quorate.Node.Tls;

/// <summary>The common name (CN) of a certificate's subject, by which etcd identifies users and members.</summary>
public static class CommonName
{
    private const string Oid = "2.5.4.3";

    /// <summary>
    /// Returns the last common name in the subject, as Go does; null if the common name is missing or empty.
    /// </summary>
    public static string? Of(X509Certificate2 certificate)
    {
        string? name = null;
        try
        {
            foreach (X500RelativeDistinguishedName part in certificate.SubjectName.EnumerateRelativeDistinguishedNames(reversed: false))
            {
                // A multi-valued part has no single name. The usual tools do not issue such certificates.
                if (!part.HasMultipleElements && part.GetSingleElementType().Value == Oid) { name = part.GetSingleElementValue(); }
            }
        }
        catch (CryptographicException)
        {
            return null; // A malformed subject has no name.
        }

        return string.IsNullOrEmpty(name) ? null : name;
    }
}
