using System.Buffers;
using System.Text.Json;
using System.Text.Unicode;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Http1;

namespace Quorate.Doors.Aws;

/// <summary>Receives and parses the bodies of one connection's requests, within the memory budget.</summary>
internal sealed class RequestDocument(MemoryClient memory, CancellationToken gone)
{
    private const int MaxBytes = 16 * 1024 * 1024;
    private const int MaxTokens = 2_000_000; // The largest item has at most 820,000.
    private const int MaxDepth = 256; // Values that are only a little too deep get the API's own error.
    private const int Copies = 4; // The text, its index, its values and its command.
    private const int TokenBytes = 32;
    private const int MaxPooledBytes = RequestMemory.SmallBytes;

    private byte[] _bytes = [];
    private JsonDocument? _pooledDocument;

    /// <summary>Reads a whole body. The bytes are valid until <see cref="Release"/>.</summary>
    public async ValueTask<ReadOnlyMemory<byte>> ReceiveAsync(HttpBody body, long? declared)
    {
        if (declared > MaxBytes) { throw TooLarge(); }
        int length = 0;
        while (await body.PeekAsync().ConfigureAwait(false) is { IsEmpty: false } next)
        {
            if (next.Length > MaxBytes - length) { throw TooLarge(); }
            if (length == _bytes.Length)
            {
                // The buffer grows with the bytes, because a client may never send what it has declared.
                int size = (int)Math.Min(declared ?? MaxBytes, Math.Max(memory.SmallBytes, 4L * length));
                await ReserveAsync(size, tokens: 0).ConfigureAwait(false);
                byte[] larger = size > MaxPooledBytes ? ByteArrays.Allocate(size) : ArrayPool<byte>.Shared.Rent(size);
                _bytes.CopyTo(larger, 0);
                Replace(larger);
            }

            int count = Math.Min(next.Length, _bytes.Length - length);
            next[..count].CopyTo(_bytes.AsMemory(length));
            body.Consume(count);
            length += count;
            if (length % RequestMemory.SmallBytes < count) { memory.Requests.NoteProgress(); }
            if (length != declared) { memory.Requests.NoteWaitForClient(); }
        }

        memory.Requests.NoteProgress();
        return _bytes.AsMemory(0, length);
    }

    /// <summary>Parses the body. The result is an object whose strings are all valid Unicode.</summary>
    public async ValueTask<JsonElement> ParseAsync(ReadOnlyMemory<byte> text)
    {
        if (!Utf8.IsValid(text.Span)) { throw AwsException.Malformed("The request is not valid UTF-8."); }
        try
        {
            bool isLarge = text.Length > memory.SmallBytes;
            if (isLarge || HasUnicodeEscape(text.Span))
            {
                await ReserveAsync(text.Length, CheckTokens(text.Span)).ConfigureAwait(false);
            }

            // Disposing of a large document would leave its index in the shared pool, outside the budget.
            var document = JsonDocument.Parse(text, new() { MaxDepth = MaxDepth });
            _pooledDocument = isLarge ? null : document;
            return document.RootElement.ValueKind == JsonValueKind.Object
                ? document.RootElement
                : throw AwsException.Malformed("The request is not a JSON object.");
        }
        catch (JsonException)
        {
            throw AwsException.Malformed("The request is not valid JSON, or is nested too deeply.");
        }
    }

    /// <summary>Returns the memory of the current request.</summary>
    public void Release()
    {
        _pooledDocument?.Dispose();
        _pooledDocument = null;
        Replace([]);
        memory.Requests.NoteProgress();
        memory.Requests.Shrink(0);
    }

    private static AwsException TooLarge() =>
        new("RequestEntityTooLarge", "The request exceeds 16 MiB or 2,000,000 JSON tokens.") { Status = 413 };

    private static bool HasUnicodeEscape(ReadOnlySpan<byte> text) => text.IndexOf("\\u"u8) >= 0;

    // Returns their number.
    private static int CheckTokens(ReadOnlySpan<byte> text)
    {
        var reader = new Utf8JsonReader(text, new() { MaxDepth = MaxDepth });
        int tokens = 0;
        try
        {
            while (reader.Read())
            {
                if (++tokens > MaxTokens) { throw TooLarge(); }
                if (reader.ValueIsEscaped && HasUnicodeEscape(reader.ValueSpan)) { _ = reader.GetString(); }
            }
        }
        catch (InvalidOperationException)
        {
            throw AwsException.Malformed("A string of the request has an unpaired surrogate, such as half an "
                + "emoji, which UTF-8 cannot store. In JavaScript, repair the string with toWellFormed().");
        }

        return tokens;
    }

    private ValueTask ReserveAsync(long bytes, long tokens) =>
        bytes > memory.SmallBytes ? memory.Requests.GrowAsync((Copies * bytes) + (TokenBytes * tokens), gone) : default;

    private void Replace(byte[] bytes)
    {
        if (_bytes.Length is > 0 and <= MaxPooledBytes) { ArrayPool<byte>.Shared.Return(_bytes); }
        _bytes = bytes;
    }
}
