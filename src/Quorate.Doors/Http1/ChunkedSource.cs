using System.Globalization;

namespace Quorate.Doors.Http1;

/// <summary>Decodes the chunked transfer coding (RFC 9112, section 7.1).</summary>
/// <param name="input">The encoded bytes.</param>
internal class ChunkedSource(ByteSource input) : ByteSource
{
    /// <summary>The maximum length of a chunk's header and of a line of the trailer.</summary>
    protected const int MaxLineBytes = 1024;

    /// <summary>The maximum number of lines after the last chunk.</summary>
    protected const int MaxTrailerLines = 16;

    private ReadOnlyMemory<byte> _lent;
    private long _left;
    private bool _hasBegun;
    private bool _hasEnded;

    /// <inheritdoc/>
    public sealed override async ValueTask<ReadOnlyMemory<byte>> PeekAsync()
    {
        if (_left == 0 && !_hasEnded) { await NextChunkAsync().ConfigureAwait(false); }
        if (_hasEnded) { return default; }
        ReadOnlyMemory<byte> bytes = await input.PeekAsync().ConfigureAwait(false);
        return _lent = bytes.IsEmpty ? throw HttpException.Incomplete() : bytes[..(int)Math.Min(bytes.Length, _left)];
    }

    /// <inheritdoc/>
    public sealed override void Consume(int count)
    {
        OnData(_lent.Span[..count]);
        _lent = _lent[count..];
        _left -= count;
        input.Consume(count);
    }

    /// <summary>A chunk begins. The extension is what follows the semicolon.</summary>
    protected virtual void OnChunk(ReadOnlySpan<byte> extension)
    {
    }

    /// <summary>The reader has taken bytes of the current chunk.</summary>
    protected virtual void OnData(ReadOnlySpan<byte> bytes)
    {
    }

    /// <summary>A chunk has ended. The last, empty one counts too.</summary>
    protected virtual void OnChunkEnd()
    {
    }

    /// <summary>Reads what follows the header of the last chunk.</summary>
    protected virtual async ValueTask ReadTrailerAsync(ByteSource rest)
    {
        for (int i = 0; i < MaxTrailerLines; i++)
        {
            ReadOnlyMemory<byte> line = await rest.ReadLineAsync(MaxLineBytes).ConfigureAwait(false);
            if (HttpSyntax.Content(line.Span).IsEmpty) { return; }
            _ = HttpSyntax.Field(HttpSyntax.Content(line.Span));
        }

        throw HttpException.Malformed("The trailer has too many lines.");
    }

    private async ValueTask NextChunkAsync()
    {
        if (_hasBegun)
        {
            ReadOnlyMemory<byte> end = await input.ReadLineAsync(MaxLineBytes).ConfigureAwait(false);
            if (!HttpSyntax.Content(end.Span).IsEmpty) { throw HttpException.Malformed("A chunk exceeds its size."); }
            OnChunkEnd();
        }

        _hasBegun = true;
        ReadHeader(HttpSyntax.Content((await input.ReadLineAsync(MaxLineBytes).ConfigureAwait(false)).Span));
        if (_left > 0) { return; }
        OnChunkEnd();
        await ReadTrailerAsync(input).ConfigureAwait(false);
        _hasEnded = true;
    }

    private void ReadHeader(ReadOnlySpan<byte> line)
    {
        int semicolon = line.IndexOf((byte)';');
        ReadOnlySpan<byte> digits = semicolon < 0 ? line : line[..semicolon];
        bool isHex = long.TryParse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out long size);
        _left = isHex && size >= 0 ? size : throw HttpException.Malformed("The size of a chunk is not hexadecimal.");
        OnChunk(semicolon < 0 ? default : line[(semicolon + 1)..]);
    }
}
