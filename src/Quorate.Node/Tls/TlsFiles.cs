using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Quorate.Node.Files;

namespace Quorate.Node.Tls;

/// <summary>
/// Reads certificates and private keys. Every error is a <see cref="TlsFileException"/> that names the file.
/// </summary>
public static class TlsFiles
{
    /// <summary>
    /// The size limit of a TLS file: 1 MiB. A certificate takes only a few KiB, so a file above the limit is probably
    /// not a TLS file.
    /// </summary>
    private const int MaxBytes = 1024 * 1024;

    /// <summary>
    /// Reads the first certificate of a file together with its private key, and the intermediate certificates that
    /// follow in the file.
    /// </summary>
    /// <exception cref="TlsFileException">
    /// A file is missing or malformed, or the key belongs to another certificate.
    /// </exception>
    public static (X509Certificate2 Certificate, X509Certificate2Collection Intermediates) ReadPair(string certificateFile, string keyFile) =>
        ParsePair(Read(TlsFile.Certificate, certificateFile), Read(TlsFile.Key, keyFile));

    /// <summary>Reads a file of trusted certificates. The file must contain at least one certificate.</summary>
    /// <exception cref="TlsFileException">The file is missing or has no certificate.</exception>
    public static X509Certificate2Collection ReadAuthorities(string path) =>
        ParseCertificates(Read(TlsFile.TrustedCa, path));

    internal static TlsContent Read(TlsFile file, string path)
    {
        try
        {
            using FileStream stream = File.OpenRead(path);
            if (stream.Length > MaxBytes)
            {
                throw new TlsFileException(file, path, $"has {stream.Length} bytes; the maximum is {MaxBytes}");
            }

            byte[] bytes = new byte[stream.Length];
            return new TlsContent(file, path, bytes[..stream.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false)]);
        }
        catch (Exception e) when (e is (IOException and not TlsFileException) or UnauthorizedAccessException or ArgumentException or NotSupportedException)
        {
            throw new TlsFileException(file, path, $"cannot be read: {e.Message}", e);
        }
    }

    internal static (X509Certificate2 Certificate, X509Certificate2Collection Intermediates) ParsePair(TlsContent certificate, TlsContent key)
    {
        X509Certificate2Collection all = ParseCertificates(certificate);
        string keyText = TextFileDecoder.DecodePem(key.Bytes);
        if (!keyText.Contains("PRIVATE KEY-----", StringComparison.Ordinal))
        {
            throw new TlsFileException(key.File, key.Path, "has no private key in PEM");
        }

        if (keyText.Contains("ENCRYPTED", StringComparison.Ordinal))
        {
            throw new TlsFileException(
                key.File, key.Path,
                "is encrypted, and the server cannot prompt for a password; use an unencrypted key");
        }

        try
        {
            X509Certificate2 pair =
                X509Certificate2.CreateFromPem(TextFileDecoder.DecodePem(certificate.Bytes), keyText);
            all.RemoveAt(0);
            return (Platform.ForTls(pair), all);
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            throw new TlsFileException(key.File, key.Path, $"is not the key of {certificate.Path}: {e.Message}", e);
        }
    }

    internal static X509Certificate2Collection ParseCertificates(TlsContent content)
    {
        var all = new X509Certificate2Collection();
        try
        {
            all.ImportFromPem(TextFileDecoder.DecodePem(content.Bytes));
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            throw new TlsFileException(content.File, content.Path, $"is damaged: {e.Message}", e);
        }

        return all.Count > 0 ? all : throw new TlsFileException(content.File, content.Path, "has no certificate in PEM");
    }
}
