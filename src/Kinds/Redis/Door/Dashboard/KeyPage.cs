using System.Text.Json.Nodes;
using Quorate.Doors.Dashboard.Keys;

namespace Quorate.Redis.Door;

/// <summary>
/// Scans for one page of the keys with a prefix. With a delimiter, the keys below it are only counted, by folder. Keys
/// are stored in hash order, so a folder's total is the sum over all pages.
/// </summary>
/// <param name="question">The prefix, the delimiter and the cursor.</param>
internal sealed class KeyPage(KeyQuestion question)
{
    /// <summary>A page examines about this many keys at most.</summary>
    public const int MaxExamined = 100_000;

    /// <summary>A page ends once it has this many folders.</summary>
    public const int MaxFolders = 5000;

    private const int MaxStep = 1600;
    private const int MaxNameBytes = 512 * 1024; // Of all keys and folders of a page.
    private const int MaxStepBytes = 128 * 1024; // Steps grow only while their replies are smaller.

    private readonly Dictionary<string, long> _folders = new(StringComparer.Ordinal); // By name in base64.
    private long _nameBytes;

    /// <summary>The keys that are in no folder.</summary>
    public List<byte[]> Keys { get; } = [];

    /// <summary>The cursor at which the scan continues; 0 at its end.</summary>
    public string Cursor { get; private set; } = question.After ?? "0";

    private bool IsFull => Keys.Count >= KeyQuestion.Rows || _folders.Count >= MaxFolders || _nameBytes >= MaxNameBytes;

    /// <summary>Fills the page. Returns the error of a command, or null.</summary>
    /// <param name="read">Runs SCAN.</param>
    /// <param name="hasTime">Asked after each step.</param>
    public async ValueTask<RespReply?> ScanAsync(RedisRead read, Func<bool> hasTime)
    {
        byte[] pattern = PatternOf(question.Key);
        for (int examined = 0, step = KeyQuestion.Rows; ;)
        {
            RespReply reply = await read("SCAN", Cursor, "MATCH", pattern, "COUNT", step).ConfigureAwait(false);
            if (reply.IsError) { return reply; }
            byte[][] found = [.. reply.Items[1].Items.Select(static key => key.Text!)];
            int plain = found.Count(key => FolderLength(key) == 0);

            // Each listed key costs several commands, so a large step that has found too many is taken again.
            if (step > KeyQuestion.Rows && plain > KeyQuestion.Rows)
            {
                step = KeyQuestion.Rows;
                continue;
            }

            Array.ForEach(found, Add);
            (Cursor, examined) = (reply.Items[0].ToString(), examined + step);
            if (Cursor == "0" || IsFull || examined >= MaxExamined || !hasTime()) { return null; }
            bool isSparse = plain < KeyQuestion.Rows / 4 && found.Sum(static key => (long)key.Length) < MaxStepBytes;
            step = isSparse ? Math.Min(2 * step, MaxStep) : KeyQuestion.Rows;
        }
    }

    /// <summary>The folders, each with the number of its keys in this page.</summary>
    public JsonArray FoldersToJson() => new(
        [.. _folders.Select(static folder => new JsonObject { ["key64"] = folder.Key, ["count"] = folder.Value })]);

    // Matches the keys with this prefix, whatever bytes it has.
    private static byte[] PatternOf(byte[] prefix) =>
    [
        .. prefix.SelectMany(static letter => "*?[]\\"u8.Contains(letter) ? [(byte)'\\', letter] : new[] { letter }),
        (byte)'*',
    ];

    // A folder's name ends with the delimiter. Returns 0 for a key that is in no folder.
    private int FolderLength(byte[] key) =>
        question.Delimiter.Length > 0 && key.AsSpan(question.Key.Length).IndexOf(question.Delimiter) is >= 0 and int at
            ? question.Key.Length + at + question.Delimiter.Length
            : 0;

    private void Add(byte[] key)
    {
        if (FolderLength(key) is > 0 and int length)
        {
            string name = Convert.ToBase64String(key, 0, length);
            long count = _folders[name] = _folders.GetValueOrDefault(name) + 1;
            _nameBytes += count == 1 ? length : 0;
        }
        else
        {
            Keys.Add(key);
            _nameBytes += key.Length;
        }
    }
}
