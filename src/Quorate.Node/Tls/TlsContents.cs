using System.Collections.Immutable;
using System.Security.Cryptography;

namespace Quorate.Node.Tls;

/// <summary>The contents of one TLS file.</summary>
/// <param name="File">The file's role.</param>
/// <param name="Path">The file's path.</param>
/// <param name="Bytes">The file's contents.</param>
internal sealed record TlsContent(TlsFile File, string Path, byte[] Bytes);

/// <summary>
/// The contents of the files of a <see cref="TlsIdentity"/>. Each file is read once, so the bytes that are compared are
/// also the bytes that are used.
/// </summary>
internal sealed class TlsContents
{
    private readonly ImmutableArray<TlsContent> _files;

    private TlsContents(ImmutableArray<TlsContent> files)
    {
        _files = files;
        Digest = DigestOf(files);
    }

    /// <summary>A hash of the contents of all files.</summary>
    public string Digest { get; }

    /// <summary>The file with this role; null if no such file is configured.</summary>
    public TlsContent? this[TlsFile file] => _files.FirstOrDefault(f => f.File == file);

    /// <summary>Reads the current contents of the files.</summary>
    /// <exception cref="TlsFileException">A file cannot be read.</exception>
    public static TlsContents Read(TlsIdentity options)
    {
        (TlsFile File, string? Path)[] all =
        [
            (TlsFile.Certificate, options.CertificateFile), (TlsFile.Key, options.KeyFile), (TlsFile.TrustedCa, options.TrustedCaFile),
            (TlsFile.Revocation, options.RevocationFile), (TlsFile.CallerCertificate, options.CallerCertificateFile), (TlsFile.CallerKey, options.CallerKeyFile),
        ];
        return new([.. all.Where(static f => f.Path is not null).Select(static f => TlsFiles.Read(f.File, f.Path!))]);
    }

    private static string DigestOf(ImmutableArray<TlsContent> files)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        foreach (TlsContent file in files)
        {
            hash.AppendData(BitConverter.GetBytes(file.Bytes.Length));
            hash.AppendData(file.Bytes);
        }

        return Convert.ToHexString(hash.GetHashAndReset());
    }
}
