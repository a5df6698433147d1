using System.Text;
using Quorate.Core;
using Quorate.S3.Door;
using Quorate.S3.Door.Api.Xml;
using Quorate.S3.Door.Lifecycle;
using Xunit;

namespace Quorate.S3.Tests.Lifecycle;

public class LifecycleXmlTests
{
    internal const string Abort =
        "<AbortIncompleteMultipartUpload><DaysAfterInitiation>1</DaysAfterInitiation></AbortIncompleteMultipartUpload>";

    private const string Enabled = "<Status>Enabled</Status>";
    private const string Days = "<Expiration><Days>3</Days></Expiration>";
    private const string Tag = "<Tag><Key>k</Key><Value>&lt;v</Value></Tag>";

    private const string Rules = $"<Rule><ID>a&amp;b</ID><Prefix> p/</Prefix>{Enabled}{Days}{Abort}</Rule>"
        + $"<Rule><ID>rule-1</ID><Filter><And><Prefix></Prefix>{Tag}<ObjectSizeGreaterThan>1</ObjectSizeGreaterThan>"
        + "<ObjectSizeLessThan>9</ObjectSizeLessThan></And></Filter><Status>Disabled</Status>"
        + "<Expiration><Date>2030-01-01T00:00:00.000Z</Date></Expiration><NoncurrentVersionExpiration>"
        + "<NoncurrentDays>2</NoncurrentDays><NewerNoncurrentVersions>4</NewerNoncurrentVersions>"
        + "</NoncurrentVersionExpiration></Rule>";

    [Fact]
    public void Rules_are_stored_as_given_and_get_unique_ids() => Assert.EndsWith(
        $"{Rules}<Rule><ID>rule-2</ID><Filter></Filter>{Enabled}{Days}</Rule></LifecycleConfiguration>",
        Encoding.UTF8.GetString(Stored($"{Rules}<Rule>{Days}<Filter/>{Enabled}</Rule>")), StringComparison.Ordinal);

    [Theory]
    [InlineData("", "InvalidRequest")]
    [InlineData("<ID>rule-1</ID>" + Days, "InvalidArgument")]
    [InlineData("<Expiration><Days>0</Days></Expiration>", "InvalidArgument")]
    [InlineData("<Expiration><Date>2030-01-01T01:00:00Z</Date></Expiration>", "InvalidArgument")]
    [InlineData("<Expiration><Days>1</Days><Date>2030-01-01T00:00:00Z</Date></Expiration>", "MalformedXML")]
    [InlineData("<Filter><Suffix>.log</Suffix></Filter>" + Days, "MalformedXML")]
    [InlineData("<Filter>logs/</Filter>" + Days, "MalformedXML")]
    [InlineData("<Prefix>a</Prefix><Filter/>" + Days, "MalformedXML")]
    [InlineData($"<Filter>{Tag}</Filter>{Abort}", "InvalidRequest")]
    [InlineData("<Transition><Days>1</Days></Transition>" + Days, "MalformedXML")]
    [InlineData("<Transition><Days>1</Days><StorageClass>WARM</StorageClass></Transition>", "InvalidStorageClass")]
    public void A_wrong_rule_is_refused(string rule, string code) =>
        Assert.Equal(code, Assert.Throws<S3Exception>(() => Stored($"{Rules}<Rule>{Enabled}{rule}</Rule>")).Error.Code);

    [Fact]
    public void Whatever_is_accepted_can_be_read_again()
    {
        string[] values = ["", "0", "-1", "7", "2147483647", "99999999999999999999", "&#0;", "<And/>", Tag, Days, " "];
        (var random, int accepted) = (new Prng(1), 0);
        for (int round = 0; round < 500; round++)
        {
            string[] pieces = Rules.Split('<');
            int at = random.Below(pieces.Length);
            pieces[at] = pieces[at][..(pieces[at].IndexOf('>') + 1)] + values[random.Below(values.Length)];
            byte[] stored;
            try { stored = Stored(string.Join('<', pieces)); }
            catch (S3Exception) { continue; }
            Assert.Equal(stored, LifecycleXml.Canonical(XmlInput.Parse(stored)));
            accepted++;
        }

        Assert.InRange(accepted, 50, 450);
    }

    internal static byte[] Stored(string rules) => LifecycleXml.Canonical(
        XmlInput.Parse(Encoding.UTF8.GetBytes($"<LifecycleConfiguration>{rules}</LifecycleConfiguration>")));
}
