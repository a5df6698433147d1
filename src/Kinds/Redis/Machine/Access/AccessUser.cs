using System.Buffers;
using System.Security.Cryptography;
using System.Text;
using Quorate.Core;
using Quorate.StateMachines.Common;

namespace Quorate.Redis.Machine;

/// <summary>A user of a keyspace with passwords and rights, as the rules of ACL SETUSER made him. Changed only while he is made.</summary>
/// <remarks>https://redis.io/docs/latest/operate/oss_and_stack/management/security/acl</remarks>
public sealed class AccessUser
{
    /// <summary>The user of who does not say who he is.</summary>
    public const string Default = "default";

    private const int HashDigits = 64;
    private const string Syntax = "Syntax error";

    private static readonly SearchValues<byte> Digits = SearchValues.Create("0123456789abcdef"u8);
    private static readonly SearchValues<char> Blanks = SearchValues.Create(" \t\n\v\f\r\0");

    private readonly bool _hasAllChannels; // What new selectors begin with.
    private readonly List<string> _passwords = [];
    private readonly List<AccessSelector> _selectors;
    private string? _rights;
    private int _writes; // 0 until it is known, and then 1 or -1.
    private string _payload = ""; // What RESTORE is to check. Here it checks always, and this is only kept.

    private AccessUser(string name, ulong made, ulong version, bool hasAllChannels)
    {
        (Name, Made, Version, _hasAllChannels) = (name, made, version, hasAllChannels);
        _selectors = [new AccessSelector(hasAllChannels)];
    }

    /// <summary>The default user of a keyspace without rules: needs no password, and may do everything.</summary>
    public static AccessUser Open { get; } = Read(Default, default, default, "on nopass ~* &* +@all");

    /// <summary>Who may do nothing: a user who is not there.</summary>
    public static AccessUser Nobody { get; } = MakeNobody();

    /// <summary>The name; bytes as characters.</summary>
    public string Name { get; }

    /// <summary>The name for people, which differs for a user of the cluster.</summary>
    public string ShownName => ClusterUser.Shown(Name);

    /// <summary>The version of users that made him: one of the same name who was made later is another.</summary>
    public ulong Made { get; }

    /// <summary>During a rotation, the same user of the cluster with the revision of its other password.</summary>
    internal AccessUser? Twin { get; set; }

    /// <summary>The version of users when this was read.</summary>
    public ulong Version { get; }

    /// <summary>True if one can log in as him.</summary>
    public bool IsOn { get; private set; }

    /// <summary>True if any password is right.</summary>
    public bool NeedsNoPassword { get; private set; }

    /// <summary>True if whoever comes may be him.</summary>
    public bool IsOpen => IsOn && NeedsNoPassword;

    /// <summary>True if he may do everything.</summary>
    public bool IsUnlimited { get; private set; }

    /// <summary>True if the user may run every command on every key.</summary>
    public bool HasAllCommandsAndKeys => _selectors.Exists(static selector => selector.HasAllCommandsAndKeys);

    /// <summary>True if the user may run no command that writes.</summary>
    public bool OnlyReads
    {
        get
        {
            if (_writes == 0) { _writes = _selectors.Exists(static selector => selector.AllowsWriting()) ? 1 : -1; }
            return _writes < 0;
        }
    }

    /// <summary>
    /// True for a user of the cluster whose grants hide keys from listings and keyspace events. As in Redis, the key
    /// patterns of an ACL do not.
    /// </summary>
    public bool HasHiddenKeys => !IsUnlimited && ClusterUser.IsQualified(Name) && !_selectors[0].AllowsReadingAll;

    /// <summary>SHA-256 hashes of his passwords.</summary>
    internal IReadOnlyList<string> Passwords => _passwords;

    /// <summary>What he may do; the first is that of all rules that stand in no parentheses.</summary>
    internal IReadOnlyList<AccessSelector> Selectors => _selectors;

    /// <summary>Words about him: on, nopass.</summary>
    internal IEnumerable<string> Flags => new[] { IsOn ? "on" : "off", NeedsNoPassword ? "nopass" : "", _payload }.Where(static flag => flag.Length > 0);

    /// <summary>All rules that make him, parted by blanks.</summary>
    internal string Rules =>
        string.Join(' ', [.. Flags, .. _passwords.Select(static hash => "#" + hash), .. _selectors.Select(static (selector, i) => i == 0 ? selector.ToString() : $"({selector})")]);

    /// <summary>The same without passwords, as of when this is asked for first.</summary>
    internal string Rights => _rights ??= string.Join(' ', ["on", .. _selectors.Select(static (selector, i) => i == 0 ? selector.ToString() : $"({selector})")]);

    /// <summary>True if another user has the same permissions.</summary>
    public bool HasRightsOf(AccessUser other) => Rights == other?.Rights;

    /// <summary>What ACL shows of a password, and what is kept of it.</summary>
    public static string HashOf(ReadOnlySpan<byte> password) => Convert.ToHexStringLower(SHA256.HashData(password));

    /// <summary>True if a text can be such a hash.</summary>
    public static bool IsHash(ReadOnlySpan<byte> text) => text.Length == HashDigits && !text.ContainsAnyExcept(Digits);

    /// <summary>True if a text has what parts rules: then it can be neither a name nor a pattern.</summary>
    internal static bool IsParted(string text) => text.AsSpan().ContainsAny(Blanks);

    /// <summary>True if he can log in with a password.</summary>
    public bool Takes(ReadOnlySpan<byte> password)
    {
        byte[] hash = Encoding.ASCII.GetBytes(HashOf(password));
        bool isRight = NeedsNoPassword;
        foreach (string known in _passwords) { isRight |= CryptographicOperations.FixedTimeEquals(hash, Encoding.ASCII.GetBytes(known)); }
        return isRight && IsOn;
    }

    /// <summary>What he lacks for a command; null if he may run it.</summary>
    public AccessDenial? Judge(CommandSpec spec, Arguments words, int level = FeatureLevel.Newest)
    {
        if (IsUnlimited) { return null; }

        // The rules of a grant deny these, because earlier releases do not filter them.
        if (spec.Name is "keys" or "scan" or "randomkey" && level >= FeatureLevel.HiddenKeys && HasHiddenKeys
            && _selectors[0].AllowsReadingAny)
        {
            return null;
        }

        AccessDenial? nearest = null; // Of the selector that allows most of it.
        foreach (AccessSelector selector in _selectors)
        {
            if (selector.Judge(spec, words) is not { } denial) { return null; }
            if (nearest is null || (denial.Reason, denial.Place).CompareTo((nearest.Reason, nearest.Place)) > 0) { nearest = denial; }
        }

        return nearest ?? new(AccessReason.User, spec.Name);
    }

    /// <summary>True if a command takes little time for this user. DBSIZE may have to test every key.</summary>
    public bool IsFast(CommandSpec spec) =>
        (spec.Flags & CommandFlags.Fast) != 0 && !(HasHiddenKeys && spec.Name == "dbsize");

    /// <summary>True if a key pattern lets the user read a key.</summary>
    public bool MayRead(ReadOnlySpan<byte> key)
    {
        foreach (AccessSelector selector in _selectors)
        {
            if (selector.AllowsReading(key)) { return true; }
        }

        return false;
    }

    /// <summary>True if he may listen to a channel, or to all that match a pattern.</summary>
    public bool MayHear(ReadOnlySpan<byte> channel, bool isPattern)
    {
        foreach (AccessSelector selector in _selectors)
        {
            if (!selector.IsStrict && selector.AllowsChannel(channel, isPattern)) { return true; }
        }

        return false;
    }

    /// <summary>True if he may read every key by a command, whatever it names.</summary>
    internal bool MayReadAll(CommandSpec spec, Arguments words) => _selectors.Exists(selector => selector.AllowsReadingAll && selector.Judge(spec, words) is null);

    /// <summary>Returns the user for a session with this <see cref="Made"/>; null if that session has ended.</summary>
    public AccessUser? ForSession(ulong made) => made == Made ? this : made == Twin?.Made ? Twin : null;

    /// <summary>A new user, who may do nothing.</summary>
    internal static AccessUser New(string name, ulong made, bool hasAllChannels) => new(name, made, made, hasAllChannels);

    /// <summary>The user whom rules make that were written by <see cref="Rules"/>.</summary>
    internal static AccessUser Read(string name, ulong made, ulong version, string rules, bool hasAllChannels = false) =>
        TryRead(name, made, version, rules, hasAllChannels) ?? throw new InvariantException($"the rules of user {name} cannot be read: {rules}");

    /// <summary>The user that a command describes; <see cref="Nobody"/> if its rules cannot be read.</summary>
    internal static AccessUser ReadOrNobody(string name, string rules) =>
        TryRead(name, made: 0, version: 0, rules, hasAllChannels: false) ?? Nobody;

    /// <summary>True if <see cref="Read"/> will make the same user of his rules: of some words, such as a pattern with a parenthesis, it would not.</summary>
    internal bool CanBeRead => TryRead(Name, Made, Version, Rules, _hasAllChannels)?.Rules == Rules;

    private static AccessUser? TryRead(string name, ulong made, ulong version, string rules, bool hasAllChannels)
    {
        var user = new AccessUser(name, made, version, hasAllChannels);
        user._selectors[0].Apply("resetchannels");
        return Join(rules.Split(' '), out _).TrueForAll(rule => user.Apply(rule, isOwn: true) is null) ? user : null;
    }

    /// <summary>Puts the words of each selector together: <c>(+get</c> and <c>~a)</c> are one rule.</summary>
    internal static List<string> Join(IEnumerable<string> words, out string? unclosed)
    {
        var rules = new List<string>();
        var parts = new List<string>();
        unclosed = null;
        foreach (string word in words)
        {
            parts.Add(word);
            if (word.EndsWith(')')) { unclosed = null; }
            else if (word.StartsWith('(')) { unclosed ??= word; }
            if (unclosed is not null) { continue; }
            rules.Add(string.Join(' ', parts));
            parts.Clear();
        }

        if (parts.Count > 0) { rules.Add(string.Join(' ', parts)); }
        return rules;
    }

    /// <summary>Takes a rule; else says what is wrong with it. Then he is not to be used any more.</summary>
    /// <param name="rule">The rule.</param>
    /// <param name="isOwn">True if the server has written the rule, and not a client.</param>
    internal string? Apply(string rule, bool isOwn = false)
    {
        string? error = rule.Length == 0 ? null : ApplyOne(rule, isOwn);
        IsUnlimited = _selectors[0].IsUnlimited;
        return error;
    }

    private string? ApplyOne(string rule, bool isOwn)
    {
        switch (rule.ToLowerInvariant())
        {
            case "on" or "off":
                IsOn = rule.Length == 2;
                return null;
            case "nopass" or "resetpass":
                _passwords.Clear();
                NeedsNoPassword = rule.Length == 6;
                return null;
            case "sanitize-payload" or "skip-sanitize-payload":
                _payload = rule.ToLowerInvariant();
                return null;
            case "clearselectors":
                _selectors.RemoveRange(1, _selectors.Count - 1);
                return null;
            case "reset":
                (IsOn, NeedsNoPassword, _payload) = (false, false, "sanitize-payload");
                _passwords.Clear();
                _selectors.Clear();
                _selectors.Add(new AccessSelector(_hasAllChannels));
                return null;
        }

        return rule[0] switch
        {
            '>' => AddPassword(HashOf(Encoding.Latin1.GetBytes(rule[1..]))),
            '<' => RemovePassword(HashOf(Encoding.Latin1.GetBytes(rule[1..]))),
            '#' => AddPassword(rule[1..]),
            '!' => RemovePassword(rule[1..]),
            '(' => AddSelector(rule, isOwn),
            _ => _selectors[0].Apply(rule),
        };
    }

    private string? AddPassword(string hash)
    {
        if (!IsHash(Encoding.Latin1.GetBytes(hash))) { return "The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters"; }
        if (!_passwords.Contains(hash)) { _passwords.Add(hash); }
        NeedsNoPassword = false;
        return null;
    }

    private string? RemovePassword(string hash) =>
        !IsHash(Encoding.Latin1.GetBytes(hash)) ? "The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters"
        : _passwords.Remove(hash) ? null
        : "The password you are trying to remove from the user does not exist";

    private string? AddSelector(string rule, bool isOwn)
    {
        if (!rule.EndsWith(')')) { return Syntax; }
        var selector = new AccessSelector(_hasAllChannels);
        foreach (string part in rule[1..^1].Split(' ', StringSplitOptions.RemoveEmptyEntries))
        {
            if (isOwn && part == AccessSelector.Strict) { selector.IsStrict = true; }
            else if (selector.Apply(part) is { } error) { return error; }
        }

        _selectors.Add(selector);
        return null;
    }

    private static AccessUser MakeNobody()
    {
        var nobody = new AccessUser("", default, default, hasAllChannels: false);
        nobody._selectors.Clear();
        return nobody;
    }
}
