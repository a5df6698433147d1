using System.Buffers;

namespace Quorate.Doors.Host;

/// <summary>Reads from a ClientHello what .NET does not report (RFC 8446, 4.1.2).</summary>
internal static class TlsHello
{
    private const int FixedBytes = 5 + 4 + 2 + 32; // Two headers, the legacy version and the random bytes.
    private const short SupportedVersions = 43;
    private const short Tls13 = 0x0304;

    /// <summary>True if a connection's first bytes offer TLS 1.3. They may be incomplete or malformed.</summary>
    public static bool OffersTls13(ReadOnlySequence<byte> bytes)
    {
        var reader = new SequenceReader<byte>(bytes);
        bool hasExtensions = reader.TryReadExact(FixedBytes, out _)
            && reader.TryRead(out byte session) && reader.TryReadExact(session, out _)
            && reader.TryReadBigEndian(out short suites) && reader.TryReadExact((ushort)suites, out _)
            && reader.TryRead(out byte compressions) && reader.TryReadExact(compressions + sizeof(short), out _);
        while (hasExtensions && reader.TryReadBigEndian(out short type) && reader.TryReadBigEndian(out short length)
            && reader.TryReadExact((ushort)length, out ReadOnlySequence<byte> extension))
        {
            if (type != SupportedVersions || extension.IsEmpty) { continue; }
            var versions = new SequenceReader<byte>(extension.Slice(1));
            while (versions.TryReadBigEndian(out short version))
            {
                if (version == Tls13) { return true; }
            }
        }

        return false;
    }
}
