using System.Text;

namespace Quorate.Redis.Machine;

/// <summary>Rights to commands, keys and channels that hold together: of a user's selectors one has to allow all that a command does.</summary>
internal sealed class AccessSelector
{
    /// <summary>The rule that sets <see cref="IsStrict"/>. Clients cannot use it.</summary>
    public const string Strict = "strict";

    private const string Syntax = "Syntax error";

    private readonly CommandRights _commands = new();
    private readonly AccessPatterns _keys = new();
    private readonly AccessPatterns _channels = new();
    private bool _hasAllKeys;
    private bool _hasAllChannels;

    /// <param name="hasAllChannels">True if it begins with the right to all channels: the setting acl-pubsub-default.</param>
    public AccessSelector(bool hasAllChannels) => _hasAllChannels = hasAllChannels;

    /// <summary>
    /// True for the selector of a grant to write. Unlike Redis' <c>%W</c>, its keys allow nothing that reveals values,
    /// and its channels allow only publishing.
    /// </summary>
    public bool IsStrict { get; set; }

    /// <summary>True if it allows everything.</summary>
    public bool IsUnlimited => _commands.AreAll && _hasAllKeys && _hasAllChannels;

    /// <summary>True if it allows every command on every key, whatever it says about channels.</summary>
    public bool HasAllCommandsAndKeys => _commands.AreAll && _hasAllKeys;

    /// <summary>The rules about commands.</summary>
    public string Commands => _commands.ToString();

    /// <summary>The rules about keys.</summary>
    public string Keys => _hasAllKeys ? "~*" : string.Join(' ', _keys.All.Select(RuleOf));

    /// <summary>The rules about channels.</summary>
    public string Channels =>
        _hasAllChannels ? "&*" : string.Join(' ', _channels.All.Select(static channel => "&" + channel.Text));

    /// <summary>All of them.</summary>
    public override string ToString() => string.Join(
        ' ', new[] { IsStrict ? Strict : "", Keys, _hasAllChannels ? "" : "resetchannels", Channels, Commands }
            .Where(static rules => rules.Length > 0));

    /// <summary>Takes a rule such as <c>+get</c> or <c>~user:*</c>; else says what is wrong with it.</summary>
    public string? Apply(string rule)
    {
        switch (rule.ToLowerInvariant())
        {
            case "allkeys" or "~*" or "%rw~*" or "%wr~*":
                ResetKeys(toAll: true);
                return null;
            case "resetkeys":
                ResetKeys(toAll: false);
                return null;
            case "allchannels" or "&*":
                ResetChannels(toAll: true);
                return null;
            case "resetchannels":
                ResetChannels(toAll: false);
                return null;
            case "allcommands":
                return _commands.Apply("@all", allows: true);
            case "nocommands":
                return _commands.Apply("@all", allows: false);
        }

        return rule[0] switch
        {
            '+' or '-' => _commands.Apply(rule[1..], rule[0] == '+'),
            '~' => AddKeys(rule[1..], isRead: true, isWritten: true),
            '%' => AddKeys(rule),
            '&' => AddChannel(rule[1..]),
            _ => Syntax,
        };
    }

    /// <summary>What it lacks for a command; null if it allows all of it.</summary>
    public AccessDenial? Judge(CommandSpec spec, Arguments words)
    {
        if (!_commands.Allow(spec, words)) { return new(AccessReason.Command, spec.Name); }
        if (!_hasAllKeys)
        {
            foreach ((int place, KeyPlaces keys) in CommandKeys.Of(spec, words))
            {
                bool isAllowed = IsStrict
                    ? AllowsStrictly(spec, words, words[place], keys)
                    : _keys.Match(words[place], keys.IsRead, keys.IsWritten);
                if (!isAllowed) { return new(AccessReason.Key, Encoding.Latin1.GetString(words[place]), place); }
            }
        }

        if (_hasAllChannels || spec.Group != "pubsub") { return null; }
        (int count, bool isPattern) = spec.Name switch
        {
            "publish" or "spublish" => (1, false),
            "subscribe" or "ssubscribe" => (words.Count - 1, false),
            "psubscribe" => (words.Count - 1, true),
            _ => (0, false),
        };
        for (int i = 1; i <= count; i++)
        {
            if (!AllowsChannel(words[i], isPattern)) { return new(AccessReason.Channel, Encoding.Latin1.GetString(words[i]), i); }
        }

        return null;
    }

    /// <summary>True if it allows to read every key.</summary>
    public bool AllowsReadingAll => _hasAllKeys || _keys.Find("*") is { IsRead: true };

    /// <summary>True if it allows reading at least one key.</summary>
    public bool AllowsReadingAny => _hasAllKeys || _keys.All.Any(static keys => keys.IsRead);

    /// <summary>True if it allows reading a key.</summary>
    public bool AllowsReading(ReadOnlySpan<byte> key) => _hasAllKeys || _keys.Match(key, isRead: true);

    /// <summary>True if it allows any command that writes.</summary>
    public bool AllowsWriting()
    {
        bool hasKeys = _hasAllKeys || _keys.All.Any(static keys => keys.IsWritten);
        return CommandTable.WithSubcommands.Any(spec =>
            (spec.Flags & CommandFlags.Write) != 0 && (hasKeys || spec.Keys.IsEmpty) && _commands.AllowAny(spec));
    }

    /// <summary>True if it allows a channel, or a pattern of channels: that has to be named by the very rule.</summary>
    public bool AllowsChannel(ReadOnlySpan<byte> channel, bool isPattern) => _hasAllChannels
        || (isPattern ? _channels.Find(Encoding.Latin1.GetString(channel)) is not null : _channels.Match(channel));

    // The rights to read and to write a key may come from different grants. XREADGROUP changes its group.
    private bool AllowsStrictly(CommandSpec spec, Arguments words, ReadOnlySpan<byte> key, KeyPlaces keys)
    {
        bool reads = keys.IsRead || !keys.IsWritten || RevealingWrites.Contains(spec, words);
        bool writes = keys.IsWritten || spec.Name == "xreadgroup";
        return (!reads || _keys.Match(key, isRead: true))
            && (!writes || _keys.Match(key, isWritten: true));
    }

    private void ResetKeys(bool toAll)
    {
        _hasAllKeys = toAll;
        _keys.Clear();
    }

    private void ResetChannels(bool toAll)
    {
        _hasAllChannels = toAll;
        _channels.Clear();
    }

    // Such as %R~news:*.
    private string? AddKeys(string rule)
    {
        int end = rule.IndexOf('~', StringComparison.Ordinal);
        string letters = end < 0 ? "" : rule[1..end].ToLowerInvariant();
        return letters is "r" or "w" or "rw" or "wr" ? AddKeys(rule[(end + 1)..], letters.Contains('r', StringComparison.Ordinal), letters.Contains('w', StringComparison.Ordinal)) : Syntax;
    }

    private string? AddKeys(string pattern, bool isRead, bool isWritten)
    {
        if (_hasAllKeys)
        {
            return "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not have any effect. Try 'resetkeys' to start with an empty list of patterns";
        }

        if (AccessUser.IsParted(pattern)) { return Syntax; }
        AccessPatterns.Pattern added = _keys.Add(pattern, isRead, isWritten);
        if (added is { Text: "*", IsRead: true, IsWritten: true }) { ResetKeys(toAll: true); }
        return null;
    }

    private string? AddChannel(string pattern)
    {
        if (_hasAllChannels)
        {
            return "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does not have any effect. Try 'resetchannels' to start with an empty list of channels";
        }

        if (AccessUser.IsParted(pattern)) { return Syntax; }
        _channels.Add(pattern);
        return null;
    }

    private static string RuleOf(AccessPatterns.Pattern keys) =>
        (keys.IsRead && keys.IsWritten ? "~" : keys.IsRead ? "%R~" : "%W~") + keys.Text;
}
