using System.Security.Cryptography;
using Quorate.Doors.AccessKeys;
using Quorate.Doors.Http1;
using Quorate.S3.Door.Checksums;

namespace Quorate.S3.Door.Payloads;

/// <summary>Decodes the <c>aws-chunked</c> content coding, with its signatures and its trailing checksum.</summary>
/// <param name="input">The body of the HTTP request.</param>
/// <param name="chain">Verifies the signatures. It is null if there are none, or authentication is disabled.</param>
internal sealed class AwsChunkedSource(ByteSource input, SignatureChain? chain) : ChunkedSource(input), IDisposable
{
    private readonly Hasher? _hash = chain is null ? null : new(HashAlgorithmName.SHA256);
    private string _signature = "";

    /// <summary>The trailing header, once the body has ended. It is null if there is none.</summary>
    public (string Name, string Value)? Trailer { get; private set; }

    /// <inheritdoc/>
    public void Dispose() => _hash?.Dispose();

    /// <inheritdoc/>
    protected override void OnChunk(ReadOnlySpan<byte> extension)
    {
        ReadOnlySpan<byte> prefix = "chunk-signature="u8;
        _signature = extension.StartsWith(prefix) ? HttpSyntax.Text(extension[prefix.Length..]) : "";
    }

    /// <inheritdoc/>
    protected override void OnData(ReadOnlySpan<byte> bytes) => _hash?.Append(bytes);

    /// <inheritdoc/>
    protected override void OnChunkEnd()
    {
        if (chain?.TakeChunk(_signature, _hash!.Finish()) == false)
        {
            throw new S3Exception(S3Error.SignatureDoesNotMatch, "The signature of a chunk does not match.");
        }
    }

    /// <inheritdoc/>
    /// <remarks>Clients differ in their line ends and empty lines here. HTTP has framed the body already.</remarks>
    protected override async ValueTask ReadTrailerAsync(ByteSource rest)
    {
        string signature = "";
        for (int i = 0; await rest.ReadLineAsync(MaxLineBytes).ConfigureAwait(false) is { IsEmpty: false } line; i++)
        {
            if (i == MaxTrailerLines) { throw new S3Exception(S3Error.MalformedTrailerError); }
            ReadOnlySpan<byte> content = line.Span.TrimEnd("\r\n"u8);
            if (content.IsEmpty) { continue; }
            (string Name, string Value) field = HttpSyntax.Field(content);
            if (field.Name == "x-amz-trailer-signature") { signature = field.Value; }
            else { Trailer = Trailer is null ? field : throw new S3Exception(S3Error.MalformedTrailerError); }
        }

        if (Trailer is var (name, value) && chain?.TakeTrailer(signature, $"{name}:{value}\n") == false)
        {
            throw new S3Exception(S3Error.SignatureDoesNotMatch, "The signature of the trailer does not match.");
        }
    }
}
