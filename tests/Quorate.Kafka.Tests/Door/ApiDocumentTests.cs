using System.Globalization;
using System.Text;
using Quorate.Fixtures;
using Quorate.Kafka.Door;
using Xunit;

namespace Quorate.Kafka.Tests.Door;

public sealed class ApiDocumentTests
{
    // To bring the page up to date, run this with QUORATE_WRITE_DOCS=1.
    [Fact]
    public void The_page_of_requests_is_that_of_the_door()
    {
        string page = Path.Combine(Repository.Root, "docs", "protocols", "kafka-reference.md");
        string text = File.ReadAllText(page);
        int begin = text.IndexOf("\n| request", StringComparison.Ordinal);
        string expected = (begin < 0 ? text.TrimEnd('\n') + "\n" : text[..begin]) + "\n" + Table();
        if (Environment.GetEnvironmentVariable("QUORATE_WRITE_DOCS") == "1") { File.WriteAllText(page, expected); }
        Assert.Equal(expected, File.ReadAllText(page));
    }

    private static string Table()
    {
        var table = new StringBuilder("| request | number | versions |\n| --- | --- | --- |\n");
        foreach (KafkaApi api in KafkaApi.All.OrderBy(static api => api.Key))
        {
            table.Append(CultureInfo.InvariantCulture, $"| {api.Name} | {api.Key} | {(api.Least == api.Most ? "" : $"{api.Least} to ")}{api.Most} |\n");
        }

        return table.ToString();
    }
}
