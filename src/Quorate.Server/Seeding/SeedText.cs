using System.IO.Compression;
using System.Text;
using System.Text.Json;
using Quorate.Doors.Seeding;
using Quorate.Settings;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;

namespace Quorate.Seeding;

/// <summary>Parses a file of YAML or JSON. Errors never quote a value, because it may be a password.</summary>
internal sealed class SeedText
{
    private const int MaxBytes = 16 * 1024 * 1024;
    private const int MaxDepth = 30;
    private const int MaxAliasedBytes = 4 * MaxBytes;

    private readonly string _path;
    private readonly byte[] _utf8;
    private readonly Dictionary<string, SeedNode> _anchors = new(StringComparer.Ordinal);
    private long _line = 1;
    private int _counted; // The bytes of JSON whose line breaks are in _line.
    private long _aliasedBytes;

    private SeedText(string path, byte[] utf8) => (_path, _utf8) = (path, utf8);

    /// <summary>Reads a file.</summary>
    /// <exception cref="SeedException">It cannot be read or parsed.</exception>
    public static SeedNode Read(string path) => ReadAll(path) switch
    {
        [var only] => only,
        [] => throw new SeedException($"{path} line 1: the file is empty"),
        [_, var second, ..] => throw second.Error("a second document begins; remove it, or the '---' before it"),
    };

    /// <summary>Reads all documents of a file, which may be JSON Lines, and may be compressed.</summary>
    /// <exception cref="SeedException">It cannot be read or parsed.</exception>
    public static List<SeedNode> ReadAll(string path)
    {
        var text = new SeedText(path, BytesOf(path));
        bool isJson = Path.GetExtension(path).ToUpperInvariant() is not (".YAML" or ".YML")
            && text._utf8.AsSpan().TrimStart(" \t\r\n"u8) is [(byte)'{' or (byte)'[' or (byte)'/', ..];
        return isJson ? text.ReadJson() : text.ReadYaml();
    }

    /// <summary>Reads a file as one string.</summary>
    /// <exception cref="SeedException">It cannot be read.</exception>
    public static SeedNode ReadPlain(string path) =>
        new(path, line: 1, JsonValueKind.String, Encoding.UTF8.GetString(BytesOf(path)));

    private static byte[] BytesOf(string path)
    {
        string problem;
        return (path.EndsWith(".gz", StringComparison.OrdinalIgnoreCase)
            ? ConfigText.ToUtf8(path, Decompress(path), out problem)
            : ConfigText.Read(path, out problem, MaxBytes)) ?? throw new SeedException(problem);
    }

    private static byte[] Decompress(string path)
    {
        try
        {
            // A stream that was cut short ends without an error, so its length is compared with the trailer's.
            using FileStream file = File.OpenRead(path);
            using var packed = new GZipStream(file, CompressionMode.Decompress);
            byte[] buffer = GC.AllocateUninitializedArray<byte>(MaxBytes + 1);
            int length = packed.ReadAtLeast(buffer, buffer.Length, throwOnEndOfStream: false);
            if (length > MaxBytes) { throw new SeedException($"{path} has more than 16 MiB when it is decompressed"); }
            file.Seek(-sizeof(int), SeekOrigin.End);
            using var trailer = new BinaryReader(file);
            return trailer.ReadUInt32() <= length ? buffer[..length] : throw new IOException("it is cut short");
        }
        catch (Exception e) when (e is IOException or InvalidDataException or UnauthorizedAccessException)
        {
            throw new SeedException($"{path} cannot be read as gzip: {e.Message.TrimEnd('.')}", e);
        }
    }

    // These are the types of YAML 1.2, in which "no" is a string.
    private static JsonValueKind KindOf(string plain) => plain switch
    {
        "" or "~" or "null" or "Null" or "NULL" => JsonValueKind.Null,
        "true" or "True" or "TRUE" => JsonValueKind.True,
        "false" or "False" or "FALSE" => JsonValueKind.False,
        _ => YamlNumbers.IsNumber(plain) ? JsonValueKind.Number : JsonValueKind.String,
    };

    private SeedException Error(long line, string problem) => new($"{_path} line {line}: {problem}");

    private SeedNode Mapping(long line, List<(string Name, SeedNode Value)> fields, List<SeedNode> merged)
    {
        var names = new HashSet<string>(StringComparer.Ordinal);
        foreach ((string name, SeedNode value) in fields)
        {
            if (!names.Add(name)) { throw value.Error($"'{name}' occurs twice"); }
        }

        fields.AddRange(merged.SelectMany(static one => one.Fields).Where(one => names.Add(one.Name)));
        return new(_path, line, JsonValueKind.Object) { Fields = fields };
    }

    private List<SeedNode> ReadJson()
    {
        var json = new Utf8JsonReader(_utf8, new()
        {
            AllowMultipleValues = true,
            AllowTrailingCommas = true,
            CommentHandling = JsonCommentHandling.Skip,
            MaxDepth = MaxDepth,
        });
        try
        {
            List<SeedNode> documents = [];
            while (json.Read()) { documents.Add(ReadJson(ref json, LineOf(ref json))); }
            return documents;
        }
        catch (JsonException e)
        {
            throw Error(
                e.LineNumber + 1 ?? _line,
                $"the text is not valid JSON at column {e.BytePositionInLine + 1}. Check the commas, brackets, double "
                + $"quotes and backslashes, and nest at most {MaxDepth} levels");
        }
        catch (InvalidOperationException)
        {
            throw Error(_line, "a string is not valid Unicode");
        }
    }

    private long LineOf(ref Utf8JsonReader json)
    {
        _line += _utf8.AsSpan(_counted..(int)json.TokenStartIndex).Count((byte)'\n');
        _counted = (int)json.TokenStartIndex;
        return _line;
    }

    private SeedNode ReadJson(ref Utf8JsonReader json, long line)
    {
        switch (json.TokenType)
        {
            case JsonTokenType.StartObject:
                List<(string, SeedNode)> fields = [];
                while (json.Read() && json.TokenType != JsonTokenType.EndObject)
                {
                    (long at, string name) = (LineOf(ref json), json.GetString()!);
                    json.Read();
                    fields.Add((name, ReadJson(ref json, at)));
                }

                return Mapping(line, fields, []);
            case JsonTokenType.StartArray:
                List<SeedNode> items = [];
                while (json.Read() && json.TokenType != JsonTokenType.EndArray)
                {
                    items.Add(ReadJson(ref json, LineOf(ref json)));
                }

                return new(_path, line, JsonValueKind.Array) { Items = items };
            case JsonTokenType.String:
                return new(_path, line, JsonValueKind.String, json.GetString()!);
            default:
                string text = Encoding.UTF8.GetString(json.ValueSpan);
                return new(_path, line, KindOf(text), text);
        }
    }

    private List<SeedNode> ReadYaml()
    {
        string text = Encoding.UTF8.GetString(_utf8);
        var yaml = new Parser(new StringReader(text));
        try
        {
            List<SeedNode> documents = [];
            yaml.Consume<StreamStart>();
            while (yaml.TryConsume<DocumentStart>(out _))
            {
                SeedNode document = ReadYaml(yaml, at: null, depth: 0);
                yaml.Consume<DocumentEnd>();
                if (document.Kind != JsonValueKind.Null) { documents.Add(document); }
            }

            return documents;
        }
        catch (YamlException e)
        {
            // For a tab, the parser names the line on which the block begins.
            string[] lines = text.Split('\n');
            int tab = Array.FindIndex(lines, static line => line.TrimStart(' ').StartsWith('\t')) + 1;
            long at = Math.Max(e.Start.Line, _line);
            string reason = lines.ElementAtOrDefault((int)at - 1) switch
            {
                ['`', '`', '`', ..] => "remove the lines of the Markdown code fence",
                { } line when line.Contains('\u00A0', StringComparison.Ordinal) => "replace the non-breaking spaces",
                _ => e.Message.TrimEnd('.'),
            };
            throw tab > 0 && (tab == e.Start.Line || e.Message.Contains(" tab", StringComparison.Ordinal))
                ? Error(tab, "YAML must be indented with spaces, not with tabs")
                : Error(at, $"the text is not valid YAML: {reason}");
        }
        catch (Exception e) when (e is InvalidOperationException or ArgumentException)
        {
            throw Error(_line, "the text is not valid YAML from here on. Check the brackets and quotes");
        }
    }

    private SeedNode ReadYaml(Parser yaml, long? at, int depth)
    {
        ParsingEvent first = yaml.Consume<ParsingEvent>();
        _line = first.Start.Line;
        long line = at ?? _line;
        if (first is AnchorAlias alias)
        {
            SeedNode known = _anchors.GetValueOrDefault(alias.Value.Value)
                ?? throw Error(line, "the alias has no anchor. Put a value that begins with * in quotes");
            Charge(known, depth);
            return new(_path, line, known.Kind, known.Text) { Items = known.Items, Fields = known.Fields };
        }

        var start = (NodeEvent)first;
        if (depth > MaxDepth) { throw Error(line, $"the values are nested more than {MaxDepth} levels deep"); }
        if (!start.Tag.IsEmpty && start.Tag.Value != "tag:yaml.org,2002:str")
        {
            throw Error(line, "YAML tags are not supported. Put a value that begins with ! in quotes");
        }

        SeedNode node = start switch
        {
            Scalar { Style: ScalarStyle.Plain, Tag.IsEmpty: true } plain =>
                new(_path, line, KindOf(plain.Value), plain.Value),
            Scalar quoted => new(_path, line, JsonValueKind.String, quoted.Value),
            SequenceStart => ReadSequence(yaml, line, depth + 1),
            _ => ReadMapping(yaml, line, depth + 1),
        };
        if (!start.Anchor.IsEmpty) { _anchors[start.Anchor.Value] = node; }
        return node;
    }

    private SeedNode ReadSequence(Parser yaml, long line, int depth)
    {
        List<SeedNode> items = [];
        while (!yaml.TryConsume<SequenceEnd>(out _)) { items.Add(ReadYaml(yaml, at: null, depth)); }
        return new(_path, line, JsonValueKind.Array) { Items = items };
    }

    private SeedNode ReadMapping(Parser yaml, long line, int depth)
    {
        List<(string, SeedNode)> fields = [];
        List<SeedNode> merged = [];
        while (!yaml.TryConsume<MappingEnd>(out _))
        {
            SeedNode key = ReadYaml(yaml, at: null, depth);
            if (key.Kind is JsonValueKind.Object or JsonValueKind.Array) { throw key.Error("a name must be a string"); }
            SeedNode value = ReadYaml(yaml, key.Line, depth);
            if (key.Text != "<<" || value.IsScalar) { fields.Add((key.Text, value)); }
            else { merged.AddRange([value, .. value.Items]); }
        }

        return Mapping(line, fields, merged);
    }

    // Aliases of aliases can make a few lines stand for more than any memory holds.
    private void Charge(SeedNode node, int depth)
    {
        _aliasedBytes += 64 + node.Text.Length;
        if (_aliasedBytes > MaxAliasedBytes || depth > MaxDepth) { throw Error(_line, "the aliases expand too far"); }
        foreach (SeedNode item in node.Items) { Charge(item, depth + 1); }
        foreach ((_, SeedNode value) in node.Fields) { Charge(value, depth + 1); }
    }
}
