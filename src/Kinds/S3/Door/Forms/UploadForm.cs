using System.Buffers;
using Microsoft.Net.Http.Headers;
using Quorate.Doors.Http1;

namespace Quorate.S3.Door.Forms;

/// <summary>A POST form, whose fields are in memory and whose file is this source. Later fields are ignored.</summary>
internal sealed class UploadForm : ByteSource
{
    private const int MaxFieldBytes = 20 * 1024; // As in S3. The sender is not known before these are read.
    private const int MaxBoundaryLength = 70;

    private readonly PartSource _parts;
    private int _room = MaxFieldBytes;
    private long _fileBytes;

    private UploadForm(PartSource parts) => _parts = parts;

    /// <summary>The fields before the file, by their names in lower case.</summary>
    public SortedDictionary<string, string> Fields { get; } = new(StringComparer.Ordinal);

    /// <summary>The name of the file, without its directory. It is null if the field has none.</summary>
    public string? FileName { get; private set; }

    /// <summary>The sizes that the file may have.</summary>
    public (long Min, long Max) Sizes { get; set; } = (0, long.MaxValue);

    /// <summary>Returns a field, or null.</summary>
    public string? this[string name] => Fields.GetValueOrDefault(name);

    /// <summary>Reads a form up to the content of its file.</summary>
    public static async ValueTask<UploadForm> ReadAsync(ByteSource body, string? contentType)
    {
        if (!MediaTypeHeaderValue.TryParse(contentType, out MediaTypeHeaderValue? type)
            || !type.MediaType.Equals("multipart/form-data", StringComparison.OrdinalIgnoreCase))
        {
            throw new S3Exception(S3Error.PreconditionFailed)
                .With("Condition", "Bucket POST must be of the enclosure-type multipart/form-data");
        }

        if (HeaderUtilities.RemoveQuotes(type.Boundary) is not { Length: > 0 and <= MaxBoundaryLength } boundary)
        {
            throw new S3Exception(S3Error.MalformedPOSTRequest);
        }

        var form = new UploadForm(new PartSource(body, boundary.ToString()));
        await form.ReadValueAsync().ConfigureAwait(false);
        while (await form._parts.NextAsync().ConfigureAwait(false))
        {
            string name = await form.ReadNameAsync().ConfigureAwait(false);
            if (name == "file") { return form; }
            if (!form.Fields.TryAdd(name, await form.ReadValueAsync().ConfigureAwait(false)))
            {
                throw new S3Exception(S3Error.InvalidArgument, $"The form has the field {name} twice.");
            }
        }

        throw new S3Exception(S3Error.InvalidArgument, "The form needs a field named file.");
    }

    /// <inheritdoc/>
    public override async ValueTask<ReadOnlyMemory<byte>> PeekAsync()
    {
        ReadOnlyMemory<byte> bytes = await _parts.PeekAsync().ConfigureAwait(false);
        long size = _fileBytes + bytes.Length;
        if (size > Sizes.Max)
        {
            throw new S3Exception(S3Error.EntityTooLarge).With("ProposedSize", size).With("MaxSizeAllowed", Sizes.Max);
        }

        return bytes.IsEmpty && size < Sizes.Min
            ? throw new S3Exception(S3Error.EntityTooSmall).With("ProposedSize", size).With("MinSizeAllowed", Sizes.Min)
            : bytes;
    }

    /// <inheritdoc/>
    public override void Consume(int count)
    {
        _fileBytes += count;
        _parts.Consume(count);
    }

    private async ValueTask<string> ReadNameAsync()
    {
        string name = "";
        while (true)
        {
            ReadOnlyMemory<byte> line = await _parts.ReadLineAsync(MaxFieldBytes).ConfigureAwait(false);
            Count(line.Length);
            ReadOnlySpan<byte> content = HttpSyntax.Content(line.Span);
            if (content.IsEmpty) { return name is "" ? throw new S3Exception(S3Error.MalformedPOSTRequest) : name; }
            if (HttpSyntax.Field(content) is ("content-disposition", var value)
                && ContentDispositionHeaderValue.TryParse(value, out ContentDispositionHeaderValue? disposition))
            {
                name = HeaderUtilities.RemoveQuotes(disposition.Name).ToString().ToLowerInvariant();

                // The property FileName would decode MIME words, which forms do not use.
                NameValueHeaderValue? file = NameValueHeaderValue.Find(disposition.Parameters, "filename");
                string path = HeaderUtilities.RemoveQuotes(file?.Value ?? "").ToString();
                FileName = file is null ? null : path[(path.AsSpan().LastIndexOfAny('/', '\\') + 1)..];
            }
        }
    }

    private async ValueTask<string> ReadValueAsync()
    {
        var value = new ArrayBufferWriter<byte>();
        while (await _parts.PeekAsync().ConfigureAwait(false) is { IsEmpty: false } bytes)
        {
            Count(bytes.Length);
            value.Write(bytes.Span);
            _parts.Consume(bytes.Length);
        }

        return HttpSyntax.Text(value.WrittenSpan);
    }

    private void Count(int bytes)
    {
        if ((_room -= bytes) < 0) { throw new S3Exception(S3Error.MaxPostPreDataLengthExceededError); }
    }
}
