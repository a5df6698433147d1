using System.Collections.Immutable;
using System.Globalization;
using Quorate.Core;
using Quorate.Doors.Host;
using Quorate.Settings;
using Quorate.StateMachines.Common;
using Xunit;

namespace Quorate.Cli.Tests;

/// <summary>The parsers of sizes, durations and addresses that all flags and settings share.</summary>
public sealed class ValueTextTests
{
    private const int Rounds = 5_000;

    private static readonly AddressForm Other = new(new UrlScheme("other", "others", 6379));

    [Theory]
    [InlineData("1048576", 1L << 20)]
    [InlineData("8GB", 8L << 30)]
    [InlineData("512Mi", 512L << 20)]
    [InlineData("1.5 GiB", 3L << 29)]
    [InlineData("2t", 2_000_000_000_000)]
    [InlineData("0.0001k", 1L)]
    [InlineData("9223372036854775807", long.MaxValue)]
    [InlineData("9223372036854775808", null)]
    [InlineData("8388608TB", null)]
    [InlineData("1.5", null)]
    [InlineData("-1", null)]
    [InlineData("GB", null)]
    [InlineData("", null)]
    public void Sizes_are_parsed(string text, long? expected) =>
        Assert.Equal(expected, SizeText.TryParse(text, out long bytes) ? bytes : null);

    [Theory]
    [InlineData("100ms", 100.0)]
    [InlineData("1h30m", 5_400_000.0)]
    [InlineData("7d", 604_800_000.0)]
    [InlineData(".5s", 500.0)]
    [InlineData("1500µs", 1.5)]
    [InlineData("0", 0.0)]
    [InlineData("5", null)]
    [InlineData("5M", null)]
    [InlineData("-1s", null)]
    [InlineData("99999999999d", null)]
    [InlineData("", null)]
    public void Durations_are_parsed(string text, double? milliseconds) =>
        Assert.Equal(milliseconds, DurationText.TryParse(text, out TimeSpan time) ? time.TotalMilliseconds : null);

    [Theory]
    [InlineData("5", 5.0)]
    [InlineData("0.25", 0.25)]
    [InlineData("2m", 120.0)]
    [InlineData("-1", null)]
    [InlineData("NaN", null)]
    [InlineData("Infinity", null)]
    public void A_bare_number_has_the_unit_of_its_flag(string text, double? seconds) => Assert.Equal(
        seconds, DurationText.TryParse(text, TimeSpan.FromSeconds(1), out TimeSpan time) ? time.TotalSeconds : null);

    [Theory]
    [InlineData("7000", "other://127.0.0.1:7000")]
    [InlineData(":7000", "other://127.0.0.1:7000")]
    [InlineData("OTHERS://:7000/", "others://127.0.0.1:7000")]
    [InlineData("localhost", "other://localhost:6379")]
    [InlineData("0.0.0.0", "other://0.0.0.0:6379")]
    [InlineData("::1", "other://[::1]:6379")]
    [InlineData("[::]", "other://[::]:6379")]
    [InlineData("other://::1:7000", "other://[::1]:7000")]
    [InlineData("0", null)]
    [InlineData("65536", null)]
    [InlineData("host:", null)]
    [InlineData("http://host:1", null)]
    [InlineData("host:1/path", null)]
    [InlineData("", null)]
    public void Addresses_are_completed(string text, string? expected) =>
        Assert.Equal(expected, AddressText.TryParse("--x", text, Other, out ServerUrl? url, out _) ? url.Text : null);

    [Theory]
    [InlineData("other://:hunter2@host")]
    [InlineData("other://me:hunter2,x@host:1")]
    [InlineData("host:1,password=hunter2")]
    [InlineData("wrong://host:1?auth=hunter2")]
    public void An_error_never_shows_a_password(string text)
    {
        Assert.False(AddressText.TryParseList("--x", text, Other, out _, out string? problem));
        Assert.StartsWith("--x contains a user name, a password or options", problem, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", problem, StringComparison.Ordinal);
    }

    [Fact]
    public void Formatted_values_parse_to_themselves()
    {
        var random = new Prng(1);
        for (int i = 0; i < Rounds; i++)
        {
            long size = random.Between(0, 1 << 20) << random.Below(43);
            Assert.True(SizeText.TryParse(SizeText.Format(size), out long bytes));
            Assert.Equal(size, bytes);
            var time = TimeSpan.FromTicks(random.Between(0, 100_000) * (long)Math.Pow(10, random.Below(11)));
            Assert.True(DurationText.TryParse(DurationText.Format(time), out TimeSpan parsed));
            Assert.Equal(time, parsed);
        }
    }

    [Fact]
    public void Sizes_mean_what_they_mean_in_Redis()
    {
        var random = new Prng(2);
        string[] units = ["", "b", "k", "kb", "m", "MB", "G", "gb"];
        for (int i = 0; i < Rounds; i++)
        {
            string number = (random.Next() >> random.Below(64)).ToString(CultureInfo.InvariantCulture);
            string text = number + units[random.Below(units.Length)];
            long? expected = ByteSize.TryParse(text, out long redis) ? redis : null;
            Assert.Equal(expected, SizeText.TryParse(text, out long bytes) ? bytes : null);
        }
    }

    [Fact]
    public void Random_text_gives_a_value_that_parses_again_or_an_error_with_working_advice()
    {
        var random = new Prng(3);
        string[] pieces =
        [
            "0", "7", "6379", "99999999999999999999", ".", ":", "::", "[", "]", ",", " ", "-", "/", "other://",
            "http://", "localhost", "10.0.0.1", "d", "ms", "Gi", "B", "e", "é", "\0",
        ];
        var accepted = new HashSet<string>();
        for (int i = 0; i < Rounds; i++)
        {
            string text = string.Concat(
                Enumerable.Range(0, 1 + random.Below(5)).Select(_ => pieces[random.Below(pieces.Length)]));
            if (SizeText.TryParse(text, out long bytes)) { Assert.True(bytes >= 0, text); }
            if (DurationText.TryParse(text, TimeSpan.FromHours(1), out TimeSpan time))
            {
                Assert.True(time >= TimeSpan.Zero, text);
            }

            AddressForm form = random.Chance(1, 2) ? Other : AddressForm.Peer;
            if (AddressText.TryParseList("--x", text, form, out ImmutableArray<ServerUrl> urls, out string? problem))
            {
                accepted.Add(text);
                Assert.True(AddressText.TryParse("--x", urls[0].Text, form, out ServerUrl? again, out _), text);
                Assert.Equal(urls[0], again);
            }
            else if (problem.Split("for example ") is [_, string advice])
            {
                Assert.True(AddressText.TryParse("--x", advice[..^1], form, out _, out _), problem);
            }
        }

        Assert.True(accepted.Count > 100, "The generator made too few valid addresses.");
    }
}
