using System.Text;
using System.Text.Json;
using Quorate.Amqp.Door.Management;
using Quorate.Amqp.Door.Management.Definitions;
using Xunit;

namespace Quorate.Amqp.Tests.Management;

/// <summary>Reading RabbitMQ's definitions. The samples use ' for ".</summary>
public sealed class DefinitionsTests
{
    private const string OneQueue = "{'queues':[{'name':'größe','vhost':'/','durable':'false','arguments':[]}]}";

    [Theory]
    [InlineData("utf-8", true)]
    [InlineData("utf-16", true)]
    [InlineData("utf-16", false)]
    [InlineData("utf-16BE", true)]
    [InlineData("utf-16BE", false)]
    public void A_file_is_read_as_editors_and_shells_save_it(string name, bool hasMark)
    {
        Encoding encoding = Encoding.GetEncoding(name);
        string text = "// Production\r\n" + OneQueue.Replace("}]", "},\r\n]", StringComparison.Ordinal);
        byte[] bytes = [.. hasMark ? encoding.GetPreamble() : [], .. encoding.GetBytes(text.Replace('\'', '"'))];

        using JsonDocument document = SavedJson.Parse(PackedFile.Unpack(PackedFile.Pack(bytes)));
        Resource queue = Assert.Single(new DefinitionsFile(document.RootElement, null).Queues);

        Assert.Equal(("größe", false), (queue.Name, queue.IsDurable));
    }

    [Fact]
    public void Another_encoding_is_refused_with_its_line() => Assert.Contains(
        "Line 2 of the file is not valid UTF-8",
        Assert.Throws<ManagementException>(() => SavedJson.Parse(Encoding.Latin1.GetBytes("\n" + OneQueue))).Message,
        StringComparison.Ordinal);

    [Theory]
    [InlineData(" ", "The file is empty")]
    [InlineData("{\n'queues':[{]}", "not valid JSON in line 2")]
    [InlineData("{'queues':[],'queues':[]}", "not valid JSON")]
    [InlineData("{'queues':[{'name':'\\ud800'}]}", "not valid Unicode")]
    [InlineData("[]", "no definitions")]
    [InlineData("{'error':'not_authorized'}", "no definitions")]
    [InlineData("{'queues':{}}", "'queues' must be an array")]
    [InlineData("{'queues':[7]}", "queues[0]: it must be an object")]
    [InlineData("{'queues':[{'vhost':'/'}]}", "queues[0]: 'name' is missing")]
    [InlineData("{'queues':[{'name':'q'}]}", "name the virtual host with --vhost")]
    [InlineData("{'queues':[{'name':'q','vhost':'/','durable':1}]}", "queue 'q' in vhost '/': 'durable' must be true")]
    [InlineData("{'policies':[{'name':'p','vhost':'/','pattern':'[[:digit:]]'}]}", "regular expression")]
    [InlineData("{'policies':[{'name':'p','vhost':'/','pattern':'','priority':1.5}]}", "'priority' must be")]
    public void An_error_names_its_place(string json, string expected) => Assert.Contains(
        expected, Assert.Throws<ManagementException>(() => Read(json).Findings.ThrowIfInvalid()).Message,
        StringComparison.Ordinal);

    [Fact]
    public void The_export_of_one_virtual_host_can_go_to_another_but_a_cluster_cannot()
    {
        const string Single = "{'original_vhost_name':'shop','queues':[{'name':'q'}]}";
        Assert.Equal("shop", Read(Single).Queues[0].VirtualHost);
        Assert.Equal("test", Read(Single, "test").Queues[0].VirtualHost);
        Assert.Throws<ManagementException>(Read(OneQueue, "test").Findings.ThrowIfInvalid);
    }

    [Fact]
    public void Everything_that_is_left_out_is_named()
    {
        DefinitionsFile file = Read("""
            {'users':[{'name':'ann','password_hash':'SECRET'}],'permissions':[{'user':'ann','vhost':'/'}],
             'parameters':[{'component':'shovel','name':'out','vhost':'/','value':{'src-uri':'amqp://a:SECRET@h'}}],
             'vhosts':[{'name':'/','description':'Main'}],'future':1,
             'policies':[{'name':'fed','vhost':'/','pattern':'^x','definition':{'federation-upstream':'u'}}],
             'exchanges':[{'name':'hash','vhost':'/','type':'x-consistent-hash'}],
             'queues':[{'name':'log','vhost':'/','arguments':{'x-queue-type':'stream'}},
                       {'name':'q','vhost':'/','autoDelete':true}],
             'bindings':[{'source':'hash','vhost':'/','destination':'q','destination_type':'queue'}]}
            """);
        file.Findings.ThrowIfInvalid();
        Assert.Empty(file.Policies.Report());

        string[] expected =
        [
            "user 'ann'", "permissions of 'ann' in vhost '/'", "shovel 'out' in vhost '/'", "'future' of the file",
            "'description' of vhost '/'", "'federation-upstream' of policy 'fed' in vhost '/'",
            "policy 'fed' in vhost '/'", "exchange 'hash' in vhost '/'", "queue 'log' in vhost '/'",
            "'autoDelete' of queue 'q' in vhost '/'", "binding '' from 'hash' to queue 'q' in vhost '/'",
        ];
        Assert.Equal(
            expected.Order(StringComparer.Ordinal),
            file.Findings.Skipped().SelectMany(static group => group!["items"]!.AsArray().GetValues<string>())
                .Order(StringComparer.Ordinal));
        Assert.Equal("q", Assert.Single(file.Queues).Name);
        Assert.Empty(file.Exchanges);
        Assert.Empty(file.Bindings);
    }

    [Theory]
    [InlineData("other", "{}", "x-expires=1", 0)]
    [InlineData("a", "{}", "x-expires=1", 0)] // A classic queue skips a policy with a delivery limit.
    [InlineData("a", "{'x-queue-type':'quorum'}", "x-delivery-limit=3 x-max-length=7 x-overflow=reject-publish", 0)]
    [InlineData("a", "{'x-queue-type':'quorum','x-overflow':'drop-head'}", "x-delivery-limit=3 x-max-length=7", 1)]
    [InlineData("tie", "{}", "", 1)]
    public void Policies_are_chosen_as_in_RabbitMQ(string name, string arguments, string expected, int skipped)
    {
        DefinitionsFile file = Read($$$"""
            {'queues':[{'name':'{{{name}}}','vhost':'/','arguments':{{{arguments}}} }],
             'parameters':[{'component':'operator_policy','name':'cap','vhost':'/',
               'value':{'pattern':'.*','apply-to':'quorum_queues','definition':{'max-length':7} } }],
             'policies':[
               {'name':'all','vhost':'/','pattern':'^(?!amq)','definition':{'expires':1} },
               {'name':'tie','vhost':'/','pattern':'^tie$','definition':{'expires':2} },
               {'name':'elsewhere','vhost':'b','pattern':'','priority':9,'definition':{'expires':3} },
               {'name':'x','vhost':'/','pattern':'','priority':9,'apply-to':'exchanges','definition':{'expires':4} },
               {'name':'a','vhost':'/','pattern':'^a','priority':1.0,'definition':
                 {'max-length':10,'overflow':'reject-publish','delivery-limit':3} }]}
            """);

        Dictionary<string, JsonElement> added = file.Policies.ArgumentsOf(file.Queues[0], file.Queues[0].Type);

        Assert.Equal(
            expected,
            string.Join(' ', added.Select(static one => $"{one.Key}={one.Value}").Order(StringComparer.Ordinal)));
        Assert.Equal(skipped, file.Findings.Skipped().Count);
    }

    private static DefinitionsFile Read(string json, string? virtualHost = null)
    {
        using JsonDocument document = SavedJson.Parse(Encoding.UTF8.GetBytes(json.Replace('\'', '"')));
        return new(document.RootElement.Clone(), virtualHost);
    }
}
