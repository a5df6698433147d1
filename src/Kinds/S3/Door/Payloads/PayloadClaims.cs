using Quorate.Core;
using Quorate.Doors.Http1;
using Quorate.S3.Door.Checksums;

namespace Quorate.S3.Door.Payloads;

/// <summary>What the headers of a request say about its body: the encoding, the length and the digests.</summary>
internal sealed class PayloadClaims
{
    /// <summary>The header that names the encoding, or carries the SHA-256.</summary>
    public const string FormHeader = "x-amz-content-sha256";

    /// <summary>Its value for a plain body that the signature does not cover.</summary>
    public const string Unsigned = "UNSIGNED-PAYLOAD";

    private const string ChecksumPrefix = "x-amz-checksum-";

    private readonly string? _md5;
    private readonly string? _sha256;
    private readonly bool _isPart;
    private string? _checksum;
    private bool _hasTrailer;

    /// <exception cref="S3Exception">A header is malformed.</exception>
    public PayloadClaims(HttpRequest request)
    {
        string form = request.Header(FormHeader) ?? Unsigned;
        HasSignedChunks = form is "STREAMING-AWS4-HMAC-SHA256-PAYLOAD" or "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER";
        IsChunked = HasSignedChunks || form == "STREAMING-UNSIGNED-PAYLOAD-TRAILER";
        if (form.Length == 64 && form.All(char.IsAsciiHexDigit)) { _sha256 = form; }
        else if (!IsChunked && form != Unsigned)
        {
            throw new S3Exception(S3Error.InvalidArgument, $"{FormHeader} is neither a hash nor a known encoding.");
        }

        Length = !IsChunked ? request.ContentLength
            : request.Header("x-amz-decoded-content-length") is not { } decoded ? null
            : HttpSyntax.Number(decoded)
                ?? throw new S3Exception(S3Error.InvalidArgument, "x-amz-decoded-content-length is not a number.");
        (_md5, _isPart) = (request.Header("content-md5"), request.Query("partNumber") is not null);
        if (_md5 is not null && FromBase64(_md5, ChecksumMethod.Md5.Bytes) is null)
        {
            throw new S3Exception(S3Error.InvalidDigest).With("Content-MD5", _md5);
        }

        ReadChecksum(request);
    }

    /// <summary>True for the three <c>aws-chunked</c> encodings.</summary>
    public bool IsChunked { get; }

    /// <summary>True if each chunk has a signature.</summary>
    public bool HasSignedChunks { get; }

    /// <summary>True if the request carries the SHA-256 of its body.</summary>
    public bool HasSha256 => _sha256 is not null;

    /// <summary>The length of the decoded body, or null if it is not declared.</summary>
    public long? Length { get; }

    /// <summary>The algorithm of the checksum, or null.</summary>
    public ChecksumMethod? Algorithm { get; set; }

    /// <summary>Forgets a checksum that describes something other than the body.</summary>
    public void ForgetChecksum() => (Algorithm, _checksum, _hasTrailer) = (null, null, false);

    /// <summary>Throws unless the body has all digests that the request claims.</summary>
    public void Verify(Digests digests, byte[]? sha256, (string Name, string Value)? trailer)
    {
        if (_sha256 is not null && !Convert.FromHexString(_sha256).AsSpan().SequenceEqual(sha256))
        {
            throw new S3Exception(S3Error.XAmzContentSHA256Mismatch);
        }

        if (_md5 is not null && FromBase64(_md5, ChecksumMethod.Md5.Bytes) is { } md5
            && !md5.AsSpan().SequenceEqual(digests.Md5))
        {
            throw new S3Exception(S3Error.BadDigest)
                .With("ExpectedDigest", _isPart ? _md5 : Convert.ToHexStringLower(md5))
                .With("CalculatedDigest", Convert.ToBase64String(digests.Md5));
        }

        if (trailer?.Name != (_hasTrailer ? Algorithm!.Header : null))
        {
            throw new S3Exception(S3Error.MalformedTrailerError, "The trailer differs from the x-amz-trailer header.");
        }

        if ((trailer?.Value ?? _checksum) is not { } text) { return; }
        byte[] claimed = FromBase64(text, Algorithm!.Bytes)
            ?? throw new S3Exception(S3Error.InvalidRequest, $"Value for {Algorithm.Header} header is invalid.");
        if (!digests.Checksum!.Value.AsSpan().SequenceEqual(claimed)) { throw Mismatch(Algorithm.Name); }
    }

    /// <summary>Returns the error for a wrong checksum.</summary>
    public static S3Exception Mismatch(string algorithm) =>
        new(S3Error.BadDigest, $"The {algorithm} you specified did not match the calculated checksum.");

    private static byte[]? FromBase64(string text, int length)
    {
        byte[] bytes = new byte[length];
        text = Base64Text.ClearUnusedBits(text);
        return Convert.TryFromBase64String(text, bytes, out int written) && written == length ? bytes : null;
    }

    private void ReadChecksum(HttpRequest request)
    {
        foreach ((string name, string value) in request.Headers)
        {
            bool isTrailer = name == "x-amz-trailer";
            bool isValue = name.StartsWith(ChecksumPrefix, StringComparison.Ordinal)
                && name.AsSpan(ChecksumPrefix.Length) is not ("algorithm" or "type" or "mode");
            if (!isTrailer && !isValue) { continue; }
            if (Algorithm is not null)
            {
                throw new S3Exception(
                    S3Error.InvalidRequest,
                    "Expecting a single x-amz-checksum- header. Multiple checksum Types are not allowed.");
            }

            Algorithm = ChecksumMethod.OfHeader(isTrailer ? value : name) ?? throw UnknownAlgorithm();
            (_hasTrailer, _checksum) = (isTrailer, isTrailer ? null : value);
        }

        if (request.Header("x-amz-sdk-checksum-algorithm") is { } named)
        {
            Algorithm ??= ChecksumMethod.Find(named) ?? throw UnknownAlgorithm();
        }

        static S3Exception UnknownAlgorithm() => new(
            S3Error.NotImplemented,
            $"The supported checksums are {string.Join(", ", ChecksumMethod.All.Select(static one => one.Name))}.");
    }
}
