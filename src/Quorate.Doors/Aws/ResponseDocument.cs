using System.Buffers;
using System.IO.Hashing;
using System.Numerics;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Http1;

namespace Quorate.Doors.Aws;

/// <summary>Collects a whole response, whose length and checksum precede it, within the memory budget.</summary>
internal sealed class ResponseDocument : IBufferWriter<byte>, IDisposable
{
    private const string JsonType = "application/x-amz-json-1.0";
    private const int FirstPieceBytes = 4096;
    private const int MaxPooledBytes = RequestMemory.SmallBytes;
    private const int MaxMessageLength = 8192; // A message can quote the request.

    private readonly MemoryClient _memory;
    private readonly List<(byte[] Bytes, int Length)> _pieces = [];
    private readonly Crc32? _crc;
    private long _capacity;
    private long _length;
    private string _contentType = JsonType;

    /// <param name="memory">The connection's memory.</param>
    /// <param name="hasChecksum">False for SQS, whose .NET SDK fails the check of responses without fields.</param>
    public ResponseDocument(MemoryClient memory, bool hasChecksum = true)
    {
        (_memory, _crc) = (memory, hasChecksum ? new() : null);
        Json = new(this, new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, SkipValidation = true });
    }

    /// <summary>Writes the properties between <see cref="Begin"/> and <see cref="End"/>.</summary>
    public Utf8JsonWriter Json { get; }

    /// <summary>Returns a whole response for a connection that the door does not get to serve.</summary>
    public static byte[] Refusal(AwsException error, string service)
    {
        byte[] body =
            Encoding.ASCII.GetBytes($$"""{"__type":"{{error.TypeIn(service)}}","message":"{{error.Message}}"}""");
        string head = $"HTTP/1.1 400 Bad Request\r\nContent-Type: {JsonType}\r\nContent-Length: {body.Length}\r\n"
            + $"x-amz-crc32: {Crc32.HashToUInt32(body)}\r\nConnection: close\r\n\r\n";
        return [.. Encoding.ASCII.GetBytes(head), .. body];
    }

    /// <summary>Discards what was written, and opens the response's object.</summary>
    public void Begin()
    {
        Release();
        Json.WriteStartObject();
    }

    /// <summary>Closes the object, and returns the memory that was reserved but not needed.</summary>
    public void End()
    {
        Json.WriteEndObject();
        Json.Flush();
        _memory.Replies.Shrink(_capacity > _memory.SmallBytes ? _capacity : 0);
    }

    /// <summary>Replaces the response by an error of the service with this namespace.</summary>
    public void Fail(AwsException error, string service)
    {
        Begin();
        Json.WriteString("__type"u8, error.TypeIn(service));
        Json.WriteString("message"u8, error.Message.AsSpan(0, Math.Min(error.Message.Length, MaxMessageLength)));
        error.Details?.Invoke(Json);
        End();
    }

    /// <summary>Replaces the response by a text that is not JSON. More can be written to this buffer.</summary>
    public void SetText(string text, string contentType = "text/plain")
    {
        Release();
        Encoding.UTF8.GetBytes(text, this);
        _contentType = contentType;
    }

    /// <summary>Sends the response.</summary>
    public async ValueTask SendAsync(HttpResponse response, int status)
    {
        response.Header("Content-Type", _contentType);
        if (_crc is not null) { response.Header("x-amz-crc32", _crc.GetCurrentHashAsUInt32()); }
        response.Begin(status, _length);
        foreach ((byte[] bytes, int length) in _pieces)
        {
            await response.WriteAsync(bytes.AsMemory(0, length)).ConfigureAwait(false);
        }
    }

    /// <summary>Returns the memory of the current response.</summary>
    public void Release()
    {
        Json.Reset();
        foreach ((byte[] bytes, _) in _pieces)
        {
            if (bytes.Length <= MaxPooledBytes) { ArrayPool<byte>.Shared.Return(bytes); }
        }

        _pieces.Clear();
        _crc?.Reset();
        (_capacity, _length, _contentType) = (0, 0, JsonType);
        _memory.Replies.Shrink(0);
        _memory.Scratch.Shrink(0);
    }

    /// <inheritdoc/>
    public void Advance(int count)
    {
        (byte[] bytes, int length) = _pieces[^1];
        _crc?.Append(bytes.AsSpan(length, count));
        _pieces[^1] = (bytes, length + count);
        _length += count;
    }

    /// <inheritdoc/>
    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        if (_pieces is [.., var (last, used)] && last.Length - used > sizeHint) { return last.AsMemory(used); }
        int size = Math.Max(sizeHint, (int)Math.Clamp(_capacity, FirstPieceBytes, MaxPooledBytes));
        if (size <= MaxPooledBytes) { size = (int)BitOperations.RoundUpToPowerOf2((uint)size); }
        _capacity += size;

        // The request has run, so it can neither wait nor be refused.
        if (_pieces.Count > 0 && _capacity > _memory.SmallBytes && !_memory.Replies.TryOverdraw(_capacity))
        {
            _memory.Disconnect("its response does not fit into the memory for requests");
            throw new OperationCanceledException();
        }

        _pieces.Add((size > MaxPooledBytes ? ByteArrays.Allocate(size) : ArrayPool<byte>.Shared.Rent(size), 0));
        return _pieces[^1].Bytes;
    }

    /// <inheritdoc/>
    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    /// <inheritdoc/>
    public void Dispose() => Json.Dispose();
}
