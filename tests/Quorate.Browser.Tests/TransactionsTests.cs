using System.Globalization;
using System.Net;
using System.Text.RegularExpressions;
using Microsoft.Playwright;
using Xunit;
using static Microsoft.Playwright.Assertions;

namespace Quorate.Browser.Tests;

/// <summary>The lab's transfers, and the Transactions page.</summary>
[Trait("Category", "Long")]
public sealed class TransactionsTests(Site site)
{
    // Goal: the check goes on through a kill of the leader, and it notices a write that is no transfer.
    [Fact]
    public Task Transfers_stay_atomic_until_another_client_changes_an_account() => site.SeeAsync("lab", async page =>
    {
        ILocator verdict = page.Named(AriaRole.Region, "Verdict");
        await page.StartLoadAsync("Transfers");
        await Expect(verdict).ToContainTextAsync("atomic so far");
        await page.KillLeaderAsync();
        string dead = await page.Locator(".member.dead b").First.InnerTextAsync();
        await CheckMoreAsync(verdict);

        await page.Named(AriaRole.Link, "Transactions").ClickAsync();
        await Expect(page.Locator("main")).ToContainTextAsync(new Regex($"lack the transactions of .*{dead}"));
        await Expect(page.Named(AriaRole.Table, "Outcomes").Locator("[data-title='Total']").First)
            .ToHaveTextAsync(new Regex("^[1-9]"));

        await page.Named(AriaRole.Link, "Lab").ClickAsync();
        await page.GetByRole(AriaRole.Button, new() { Name = "Heal all" }).ClickAsync();
        await Expect(page.Locator(".member.follower")).ToHaveCountAsync(2);
        await Expect(verdict).ToContainTextAsync("total balance 800");
        await SendAsync("{'keyspace':'redis','then':[['INCRBY','lab:account:2',1]]}", HttpStatusCode.OK, "outside");
        await Expect(verdict).ToContainTextAsync("VIOLATED");
        await Expect(verdict).ToContainTextAsync("The total is 801, not 800. Account 2 holds");

        // The next run meets the records and messages of this one.
        await page.PushAsync("Restart load");
        await Expect(verdict).ToContainTextAsync("atomic so far");
        await page.PushAsync("Stop load");
    });

    [Fact]
    public Task Contended_keys_are_shown_as_text() => site.SeeAsync("transactions", async page =>
    {
        (string Key, string Shown)[] keys =
        [
            ("'<img src=x>\\u202e'", "<img src=x>\\u202e"), ("{'base64':'/wD+'}", "ff 00 fe"),
            ($"'{new string('x', 100_000)}'", $"{new string('x', 511)} (truncated)"),
        ];
        await Eventually.HoldsAsync(async () =>
        {
            foreach ((string key, _) in keys)
            {
                await SendAsync(
                    $"{{'keyspace':'default','if':[{{'key':{key},'value':1}}],'then':[['delete','none']]}}",
                    HttpStatusCode.Conflict);
            }

            Assert.Superset(
                keys.Select(static one => one.Shown).ToHashSet(),
                (await page.Locator("[data-title='Key']").AllTextContentsAsync()).ToHashSet());
        });
        await Expect(page.Locator("main img")).ToHaveCountAsync(0);
        Assert.False(await page.EvaluateAsync<bool>("document.documentElement.scrollWidth > innerWidth"));
    });

    [Fact]
    public Task Reads_and_the_reasons_of_refusals_have_their_own_rows() => site.SeeAsync("transactions", async page =>
    {
        await SendAsync("{'keyspace':'default','then':[['get','none']]}", HttpStatusCode.OK);
        await SendAsync("{'keyspace':'nowhere','then':[['get','none']]}", HttpStatusCode.NotFound);
        ILocator rows = page.Named(AriaRole.Table, "Outcomes").GetByRole(AriaRole.Row);
        foreach (string outcome in (string[])["Read only", "Refused: not found"])
        {
            await Expect(rows.Filter(new() { HasText = outcome }).Locator("[data-title='Total']"))
                .ToHaveTextAsync(new Regex("^[1-9]"));
        }

        await Expect(page.Locator("main")).ToContainTextAsync(new Regex(@"Attempts per transaction:\s+[1-9]"));
    });

    // Waits until a transfer that is acknowledged from now on has been checked.
    private static async Task CheckMoreAsync(ILocator verdict)
    {
        long acknowledged = await CountAsync("acknowledged");
        await Eventually.TrueAsync(async () => await CountAsync("acknowledged") > acknowledged + 5);
        long ended = await CountAsync("acknowledged") + await CountAsync("refused") + await CountAsync("unknown");
        await Eventually.TrueAsync(async () => await CountAsync("checked") >= ended);

        async Task<long> CountAsync(string word)
        {
            string text = await verdict.InnerTextAsync();
            Assert.Contains("atomic so far", text, StringComparison.Ordinal);
            string number = Regex.Match(text, $@"([\d,]+) {word}").Groups[1].Value;
            return long.Parse(number, NumberStyles.AllowThousands, CultureInfo.InvariantCulture);
        }
    }

    // Single quotes stand for double quotes. With an id, the transaction commits once however often it is sent.
    private async Task SendAsync(string part, HttpStatusCode expected, string? id = null)
    {
        using var http = new HttpClient();
        string request = $"{{{(id is null ? "" : $"'id':'{id}',")}'parts':[{part}]}}".Replace('\'', '"');
        await Eventually.TrueAsync(async () =>
        {
            using var body = new StringContent(request);
            using HttpResponseMessage answer = await http.PostAsync(new Uri($"{site.ClientUrl}/v1/transactions"), body);
            return answer.StatusCode == expected;
        });
    }
}
